package config

import (
	"cmp"
	"slices"

	"foreshadow/agent/postgres/conninfo"
)

// all stands for every database of the primary.
const all = "all"

// Database is the one that the connection string names.
func (s *Source) Database() string {
	c, err := conninfo.Parse(s.DSN)
	if err != nil { // Check has refused it
		return ""
	}
	return cmp.Or(c.Database, c.User)
}

// All says that every database is followed, also new ones.
func (s *Source) All() bool { return slices.Equal(s.Databases, []string{all}) }

// Names are the databases to follow; none if these are all.
func (s *Source) Names() []string {
	switch {
	case s.All():
		return nil
	case len(s.Databases) == 0:
		return []string{s.Database()}
	}
	names := slices.Clone(s.Databases)
	slices.Sort(names)
	return slices.Compact(names)
}
