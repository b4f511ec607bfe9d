package table

import (
	"fmt"
	"strings"
)

// Ending a row in place costs a look at all keys of its table, and at whole rows for the history. So a merge only appends
// what it has for a large table, under its own number m: the keys of the versions that it ends to Ended, and the new ones to
// Newer. A row of Base ends with the first entry of its key in Ended, a row of Newer with the first one of a later merge.

// createBeside gives the statements that make what stands beside a large table, for rows with keys.
func (g *Generation) createBeside(oid uint32, keys []int) []string {
	if keys == nil {
		return nil
	}
	s := g.Stored(oid)
	return []string{"CREATE OR REPLACE TABLE " + s.Newer + " (" + g.Define(nil) + "lo UBIGINT, m UBIGINT)",
		"CREATE OR REPLACE TABLE " + s.Ended + " (" + g.Define(keys) + "hi UBIGINT, m UBIGINT)"}
}

// Number gives the number 0 to the merges that a release before format 6 has left beside a table. They took replaced
// versions out of Newer at once.
func (t Writer) Number() error {
	if t.Delta == 0 || t.Merges > 0 {
		return nil
	}
	s, column := t.Stored(), " ADD COLUMN IF NOT EXISTS m UBIGINT DEFAULT 0"
	return t.w.ExecAll("ALTER TABLE "+s.Newer+column, "ALTER TABLE "+s.Ended+column, t.show(t.beside()))
}

// current selects the current rows, whatever is compacted of them.
func (t *Table) current() string {
	if t.Delta == 0 {
		return "FROM " + t.Stored().Base
	}
	return t.beside()
}

// beside is current for a large table with changes beside it.
func (t *Table) beside() string {
	s := t.Stored()
	return fmt.Sprintf("SELECT * FROM %s b ANTI JOIN %s e ON %s UNION ALL %s", s.Base, s.Ended, t.sameKey(), t.newerCurrent())
}

// newerCurrent selects the current rows of Newer. DuckDB brings a condition on the key to both sides of a LEFT JOIN.
func (t *Table) newerCurrent() string {
	return fmt.Sprintf("SELECT b.* EXCLUDE (m) FROM %s b LEFT JOIN %s e ON %s WHERE e.m IS NULL OR e.m <= b.m",
		t.Stored().Newer, t.endsByKey("max(m) AS m"), t.sameKey())
}

// uncompacted is the SELECT of a generation's versions that are not in its history: its columns, lo, and hi, which is NULL
// while a version is current.
func (t *Table) uncompacted(g *Generation) string {
	s := g.Stored(t.OID)
	if g.N != t.Current().N || t.Delta == 0 {
		return "SELECT *, NULL::UBIGINT AS hi FROM " + s.Base
	}
	return fmt.Sprintf("SELECT b.*, e.hi FROM %s b LEFT JOIN %s e ON %s UNION ALL SELECT b.* EXCLUDE (m), e.hi FROM %s b "+
		"LEFT JOIN %s", s.Base, t.endsByKey("min(hi) AS hi"), t.sameKey(), s.Newer, t.newerEnds(s.Newer, s.Ended))
}

// endsByKey is a relation of the ended keys, each once, with an aggregate of its entries.
func (t *Table) endsByKey(aggregate string) string {
	return fmt.Sprintf("(SELECT %s, %s FROM %s k GROUP BY ALL)", t.keyColumns("k"), aggregate, t.Stored().Ended)
}

// newerEnds joins a row b of Newer, if it has ended, with the commit e.hi that ended it. A key may have thousands of
// versions there, too many to compare each with all of its ends. newer and ended are those tables, or their first merges.
func (t *Table) newerEnds(newer, ended string) string {
	key := strings.TrimSuffix(list("c%d, ", Keys(t.Shape())), ", ")
	return fmt.Sprintf("(FROM (SELECT %[1]s, m, ends, lead(ends IGNORE NULLS) OVER (PARTITION BY %[1]s ORDER BY m, ends NULLS "+
		"LAST) AS hi FROM (SELECT %[2]s, m, NULL::UBIGINT AS ends FROM %[3]s k UNION ALL SELECT %[2]s, m, hi FROM %[4]s k)) "+
		"WHERE ends IS NULL AND hi IS NOT NULL) e ON %[5]s AND e.m = b.m", key, t.keyColumns("k"), newer, ended, t.sameKey())
}

// sameKey compares the keys of the relations b and e.
func (t *Table) sameKey() string { return t.match("b", "e", Keys(t.Shape())) }

// keyColumns lists a relation's key in the form by which keys are compared.
func (t *Table) keyColumns(alias string) string {
	g, keys := t.Current(), Keys(t.Shape())
	columns := g.keyed(alias, keys, t.large(g))
	for i, k := range keys {
		columns[i] += fmt.Sprintf(" AS c%d", k)
	}
	return strings.Join(columns, ", ")
}
