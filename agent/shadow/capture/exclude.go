package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/exclusion"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
)

// ExcludedTables returns the tables of the latest catalog that source.exclude keeps from being captured.
func (s *Source) ExcludedTables() []change.Relation {
	tables, _ := s.excludedTables.Load().([]change.Relation)
	return tables
}

// signature changes with everything about a table that can make it match a rule.
func (t *Table) signature() string {
	return fmt.Sprint(quotedName(&t.Relation), t.Parents, t.Relation.Trace.Changed)
}

// needsMatching reports whether a table has changed since the rules were last applied to it. A materialized view
// also changes with the views that it reads.
func (s *Source) needsMatching(t Table) bool {
	matched, _ := s.matched.Load(t.Relation.OID)
	return s.o.Exclusions.Active() && (t.view || matched != t.signature())
}

func (s *Source) matchRules(ctx context.Context, c *pgx.Conn, tables []Table) error {
	if !s.o.Exclusions.Active() {
		return nil
	}
	if _, err := s.o.Exclusions.Refresh(ctx, c); err != nil {
		return err
	}
	for _, t := range tables {
		s.matched.Store(t.Relation.OID, t.signature())
	}
	return nil
}

func (s *Source) excludeFromCatalog(ctx context.Context, c *pgx.Conn, cat *Catalog) error {
	if err := s.matchRules(ctx, c, slices.Concat(cat.Tables, cat.Unlogged)); err != nil {
		return err
	}
	s.applyExclusions(cat.Tables)
	s.applyExclusions(cat.Unlogged)

	var excluded []change.Relation
	for _, t := range cat.Tables {
		if t.Excluded != "" {
			excluded = append(excluded, t.Relation)
		}
	}
	s.excludedTables.Store(excluded)
	return nil
}

// applyExclusions marks excluded tables, and removes excluded columns from the definitions, so that no query names them.
// When an exclusion is lifted, the values are missing from the shadow, so the table is copied again.
func (s *Source) applyExclusions(tables []Table) {
	all := s.o.Exclusions.Current()
	for i := range tables {
		t, rel := &tables[i], &tables[i].Relation
		excluded, losesKey := all.Of(rel.OID), false

		for j, c := range slices.Backward(rel.Columns) {
			if excluded.HasNumber(c.AttNum) {
				t.ExcludedColumns = slices.Insert(t.ExcludedColumns, 0, c.Name)
				rel.Columns, t.rawTypes = slices.Delete(rel.Columns, j, j+1), slices.Delete(t.rawTypes, j, j+1)
				losesKey = losesKey || c.Key
			} else if s.o.Exclusions.WasExcluded(rel.OID, c.AttNum) {
				rel.Columns[j].Rewrite = true // its earlier values are unknown, not NULL
				rel.Columns[j].WasExcluded = true
			}
		}

		switch {
		case excluded.HasTable(), len(excluded) > 0 && len(rel.Columns) == 0:
			t.Excluded, t.Readable = "source.exclude excludes it", false
		case losesKey && rel.Identity != change.IdentityFull:
			t.Excluded, t.Readable = "source.exclude excludes a column of its replica identity", false
		case losesKey:
			clearKey(rel)
		}
	}
}

func clearKey(rel *change.Relation) {
	rel.KeyConstraint = 0
	for i := range rel.Columns {
		rel.Columns[i].Key = false
	}
}

// UnpublishExcluded keeps the primary from sending an excluded table. It does so once, because an agent that shares the
// publication would add the table again each time. It repeats only what keeps the table's updates from failing.
func (s *Source) UnpublishExcluded(ctx context.Context, t *Table) error {
	from := s.o.publications()
	if _, done := s.unpublished.Load(t.Relation.OID); done {
		if t.hasIdentity {
			return nil
		}
		from = from[:1]
	}

	err := s.unpublish(ctx, t, from)
	if err != nil && !hasCode(err, "42501") { // Check reports a publication that the role may not alter
		return err
	}
	if !s.publishAgain.Load() {
		s.unpublished.Store(t.Relation.OID, true)
	}
	return nil
}

// reportNoMatch turns a rule that matches nothing into a finding, and returns other errors.
func (i *inspection) reportNoMatch(err error) error {
	if !errors.Is(err, exclusion.ErrNoMatch) {
		return err
	}
	i.add(true, Error, err.Error(), "-- correct the name, or append ? to it if the object need not exist")
	return nil
}

// reportExclusions lists the excluded values that the primary still sends.
func (i *inspection) reportExclusions(ctx context.Context, tables []Table) error {
	if !i.s.o.Exclusions.Active() {
		return nil
	}
	published, err := catalog.Map[string, string](ctx, i.c, "SELECT format('%I.%I', schemaname, tablename), "+
		"pubname::text FROM pg_publication_tables WHERE pubname = ANY ($1)", i.s.o.publications())
	if err != nil {
		return err
	}

	for _, t := range tables {
		name, publication := quotedName(&t.Relation), published[t.sqlName]
		switch {
		case t.Excluded != "" && publication != "" && !t.Withheld:
			i.add(true, Warning, name+" is excluded but still published, so the agent discards its changes on arrival",
				"ALTER PUBLICATION "+quote.Ident(publication)+" DROP TABLE ONLY "+name+"; -- the agent tries this at startup")
		case len(t.ExcludedColumns) == 0:
		case t.Excluded != "":
			i.add(true, Warning, name+" is not captured, because "+t.Excluded, "")
		default:
			i.add(true, Warning, name+" is captured without "+strings.Join(t.ExcludedColumns, ", ")+
				", whose changes the agent discards on arrival", "-- nothing to do")
		}
	}
	return nil
}
