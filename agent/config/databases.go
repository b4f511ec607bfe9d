package config

import (
	"cmp"
	"slices"

	"foreshadow/agent/postgres/conninfo"
)

// all selects every database of the primary.
const all = "all"

// Database returns the database named in the connection string.
func (s *Source) Database() string {
	c, err := conninfo.Parse(s.DSN)
	if err != nil { // reported by Check
		return ""
	}
	return cmp.Or(c.Database, c.User)
}

// All reports whether every database is followed, including new ones.
func (s *Source) All() bool { return slices.Equal(s.Databases, []string{all}) }

// Names returns the databases to follow, or nil if All is true.
func (s *Source) Names() []string {
	switch {
	case s.All():
		return nil
	case len(s.Databases) == 0:
		return []string{s.Database()}
	}
	return slices.Compact(slices.Sorted(slices.Values(s.Databases)))
}
