package table

import (
	"fmt"
	"strings"
)

// Ending a row in place scans all keys of its table, and reads whole rows for the history. For a large table, a merge
// therefore only appends to two delta tables, tagged with its merge number m: ended keys go to Ended, and new versions
// to Newer. A row of Base ends at the first entry for its key in Ended, and a row of Newer at the first entry from a
// later merge.

// createDeltas returns the statements that create the delta tables, or nil for a table without a key.
func (g *Generation) createDeltas(oid uint32, keys []int) []string {
	if keys == nil {
		return nil
	}
	s := g.Stored(oid)
	return []string{"CREATE OR REPLACE TABLE " + s.Newer + " (" + g.Define(nil) + "lo UBIGINT, m UBIGINT)",
		"CREATE OR REPLACE TABLE " + s.Ended + " (" + g.Define(keys) + "hi UBIGINT, m UBIGINT)"}
}

// Number adds merge number 0 to delta rows from releases before format 6, which deleted replaced versions from Newer
// immediately.
func (t Writer) Number() error {
	if t.Delta == 0 || t.Merges > 0 {
		return nil
	}
	s, column := t.Stored(), " ADD COLUMN IF NOT EXISTS m UBIGINT DEFAULT 0"
	return t.w.ExecAll("ALTER TABLE "+s.Newer+column, "ALTER TABLE "+s.Ended+column, t.createViewSQL(t.currentWithDeltas()))
}

// current returns a SELECT of the current rows, compacted or not.
func (t *Table) current() string {
	if t.Delta == 0 {
		return "FROM " + t.Stored().Base
	}
	return t.currentWithDeltas()
}

// currentWithDeltas is current for a table with deltas.
func (t *Table) currentWithDeltas() string {
	s := t.Stored()
	return fmt.Sprintf("SELECT * FROM %s b ANTI JOIN %s e ON %s UNION ALL %s", s.Base, s.Ended, t.sameKey(), t.newerCurrent())
}

// newerCurrent selects the current rows of Newer. DuckDB pushes a key condition down to both sides of a LEFT JOIN.
func (t *Table) newerCurrent() string {
	return fmt.Sprintf("SELECT b.* EXCLUDE (m) FROM %s b LEFT JOIN %s e ON %s WHERE e.m IS NULL OR e.m <= b.m",
		t.Stored().Newer, t.endsByKey("max(m) AS m"), t.sameKey())
}

// uncompacted returns a SELECT of a generation's versions outside its history table. hi is NULL for current versions.
func (t *Table) uncompacted(g *Generation) string {
	s := g.Stored(t.OID)
	if g.N != t.Current().N || t.Delta == 0 {
		return "SELECT *, NULL::UBIGINT AS hi FROM " + s.Base
	}
	return fmt.Sprintf("SELECT b.*, e.hi FROM %s b LEFT JOIN %s e ON %s UNION ALL SELECT b.* EXCLUDE (m), e.hi FROM %s b "+
		"LEFT JOIN %s", s.Base, t.endsByKey("min(hi) AS hi"), t.sameKey(), s.Newer, t.newerEnds(s.Newer, s.Ended))
}

// endsByKey returns a subquery of the distinct ended keys, with an aggregate of their entries.
func (t *Table) endsByKey(aggregate string) string {
	return fmt.Sprintf("(SELECT %s, %s FROM %s k GROUP BY ALL)", t.keyColumns("k"), aggregate, t.Stored().Ended)
}

// newerEnds returns the join that gives each ended row b of Newer its end e.hi. It uses a window, because a key may
// have thousands of versions. newer and ended name the delta tables, or views of their first merges.
func (t *Table) newerEnds(newer, ended string) string {
	key := strings.TrimSuffix(list("c%d, ", Keys(t.Shape())), ", ")
	return fmt.Sprintf("(FROM (SELECT %[1]s, m, ends, lead(ends IGNORE NULLS) OVER (PARTITION BY %[1]s ORDER BY m, ends NULLS "+
		"LAST) AS hi FROM (SELECT %[2]s, m, NULL::UBIGINT AS ends FROM %[3]s k UNION ALL SELECT %[2]s, m, hi FROM %[4]s k)) "+
		"WHERE ends IS NULL AND hi IS NOT NULL) e ON %[5]s AND e.m = b.m", key, t.keyColumns("k"), newer, ended, t.sameKey())
}

func (t *Table) sameKey() string { return t.match("b", "e", Keys(t.Shape())) }

// keyColumns lists a relation's key columns in comparable form.
func (t *Table) keyColumns(alias string) string {
	g, keys := t.Current(), Keys(t.Shape())
	columns := g.keyed(alias, keys, t.large(g))
	for i, k := range keys {
		columns[i] += fmt.Sprintf(" AS c%d", k)
	}
	return strings.Join(columns, ", ")
}
