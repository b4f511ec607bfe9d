package table

import (
	"fmt"
	"strings"
)

// Ending a row in place costs a look at all keys of its table, and at whole rows for the history. So a merge only appends
// what it has for a large table: the new versions to Newer, and the keys of those that it ends to Ended. A row of Base ends
// with the first entry of its key there, a row of Newer with the first one after its own commit.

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
	return fmt.Sprintf("SELECT b.* FROM %s b LEFT JOIN %s e ON %s WHERE e.hi IS NULL OR e.hi <= b.lo", t.Stored().Newer,
		t.endsByKey("max"), t.sameKey())
}

// uncompacted is the SELECT of a generation's versions that are not in its history: its columns, lo, and hi, which is NULL
// while a version is current.
func (t *Table) uncompacted(g *Generation) string {
	s := g.Stored(t.OID)
	if g.N != t.Current().N || t.Delta == 0 {
		return "SELECT *, NULL::UBIGINT AS hi FROM " + s.Base
	}
	return fmt.Sprintf("SELECT b.*, e.hi FROM %s b LEFT JOIN %s e ON %s UNION ALL SELECT b.*, e.hi FROM %s b LEFT JOIN %s",
		s.Base, t.endsByKey("min"), t.sameKey(), s.Newer, t.newerEnds())
}

// endsByKey is a relation of the ended keys, each once, with an aggregate of its commits as hi.
func (t *Table) endsByKey(aggregate string) string {
	return fmt.Sprintf("(SELECT %s, %s(hi) AS hi FROM %s k GROUP BY ALL)", t.keyColumns("k"), aggregate, t.Stored().Ended)
}

// newerEnds joins a row b of Newer, if it has ended, with the commit e.hi that ended it. A key may have thousands of
// versions there, too many to compare each with all of its ends.
func (t *Table) newerEnds() string {
	s := t.Stored()
	return fmt.Sprintf("(FROM (SELECT %[1]slo, lead(hi IGNORE NULLS) OVER (PARTITION BY %[2]s ORDER BY coalesce(lo, hi), "+
		"lo NULLS FIRST) AS hi FROM (SELECT %[3]s, lo, NULL::UBIGINT AS hi FROM %[4]s k UNION ALL SELECT %[3]s, NULL, hi FROM "+
		"%[5]s k)) WHERE hi > lo) e ON %[6]s AND e.lo = b.lo", list("c%d, ", Keys(t.Shape())),
		strings.TrimSuffix(list("c%d, ", Keys(t.Shape())), ", "), t.keyColumns("k"), s.Newer, s.Ended, t.sameKey())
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
