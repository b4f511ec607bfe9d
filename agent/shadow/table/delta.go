package table

import (
	"fmt"
	"strings"

	"foreshadow/agent/shadow/change"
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
func (w Writer) Number() error {
	if w.t.Delta == 0 || w.t.Merges > 0 {
		return nil
	}
	s, column := w.t.Stored(), " ADD COLUMN IF NOT EXISTS m UBIGINT DEFAULT 0"
	return w.conn.ExecAll("ALTER TABLE "+s.Newer+column, "ALTER TABLE "+s.Ended+column, w.t.Layout().viewSQL())
}

// Layout generates the SQL that reads a table's storage. It is valid until the table changes.
type Layout struct {
	oid          uint32
	gens         []Generation
	shapes       *Shapes
	version      int32
	largeColumns []string
	deltaRows    int64
}

// Layout returns the current layout of the table's storage.
func (t *Table) Layout() Layout { return Layout{t.OID, t.Gens, t.Shapes, t.Version, t.Large, t.Delta} }

func (l Layout) generation() *Generation { return &l.gens[len(l.gens)-1] }
func (l Layout) stored() Stored          { return l.generation().Stored(l.oid) }
func (l Layout) shape() *change.Relation { return &(*l.shapes)[l.version-1] }

// current returns a SELECT of the current rows, compacted or not.
func (l Layout) current() string {
	if l.deltaRows == 0 {
		return "FROM " + l.stored().Base
	}
	return l.currentWithDeltas()
}

// currentWithDeltas is current for a table with deltas.
func (l Layout) currentWithDeltas() string {
	s := l.stored()
	return fmt.Sprintf("SELECT * FROM %s b ANTI JOIN %s e ON %s UNION ALL %s", s.Base, s.Ended, l.sameKey(), l.newerCurrent())
}

// newerCurrent selects the current rows of Newer. DuckDB pushes a key condition down to both sides of a LEFT JOIN.
func (l Layout) newerCurrent() string {
	return fmt.Sprintf("SELECT b.* EXCLUDE (m) FROM %s b LEFT JOIN %s e ON %s WHERE e.m IS NULL OR e.m <= b.m",
		l.stored().Newer, l.endsByKey("max(m) AS m"), l.sameKey())
}

// uncompacted returns a SELECT of a generation's versions outside its history table. hi is NULL for current versions.
func (l Layout) uncompacted(g *Generation) string {
	s := g.Stored(l.oid)
	if g.N != l.generation().N || l.deltaRows == 0 {
		return "SELECT *, NULL::UBIGINT AS hi FROM " + s.Base
	}
	return fmt.Sprintf("SELECT b.*, e.hi FROM %s b LEFT JOIN %s e ON %s UNION ALL SELECT b.* EXCLUDE (m), e.hi FROM %s b "+
		"LEFT JOIN %s", s.Base, l.endsByKey("min(hi) AS hi"), l.sameKey(), s.Newer, l.newerEnds(s.Newer, s.Ended))
}

// endsByKey returns a subquery of the distinct ended keys, with an aggregate of their entries.
func (l Layout) endsByKey(aggregate string) string {
	return fmt.Sprintf("(SELECT %s, %s FROM %s k GROUP BY ALL)", l.keyColumns("k"), aggregate, l.stored().Ended)
}

// newerEnds returns the join that gives each ended row b of Newer its end e.hi. It uses a window, because a key may
// have thousands of versions. newer and ended name the delta tables, or views of their first merges.
func (l Layout) newerEnds(newer, ended string) string {
	key := strings.TrimSuffix(list("c%d, ", Keys(l.shape())), ", ")
	return fmt.Sprintf("(FROM (SELECT %[1]s, m, ends, lead(ends IGNORE NULLS) OVER (PARTITION BY %[1]s ORDER BY m, ends NULLS "+
		"LAST) AS hi FROM (SELECT %[2]s, m, NULL::UBIGINT AS ends FROM %[3]s k UNION ALL SELECT %[2]s, m, hi FROM %[4]s k)) "+
		"WHERE ends IS NULL AND hi IS NOT NULL) e ON %[5]s AND e.m = b.m", key, l.keyColumns("k"), newer, ended, l.sameKey())
}

func (l Layout) sameKey() string { return l.match("b", "e", Keys(l.shape())) }

// keyColumns lists a relation's key columns in comparable form.
func (l Layout) keyColumns(alias string) string {
	g, keys := l.generation(), Keys(l.shape())
	columns := g.keyed(alias, keys, l.large(g))
	for i, k := range keys {
		columns[i] += fmt.Sprintf(" AS c%d", k)
	}
	return strings.Join(columns, ", ")
}
