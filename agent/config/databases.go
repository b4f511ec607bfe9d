package config

import (
	"cmp"
	"fmt"
	"slices"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/exclusion"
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

// checkExclusions also rejects a misspelled database, whose rule would exclude nothing.
func (s *Source) checkExclusions() error {
	rules, err := exclusion.Parse(s.Exclude)
	for _, r := range rules {
		if r.Database != "" && !s.All() && !slices.Contains(s.Names(), r.Database) {
			return fmt.Errorf("source.exclude: the agent does not follow database %q", r.Database)
		}
	}
	return err
}
