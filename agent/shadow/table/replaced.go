package table

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// An online type change adds a column, copies the values, drops the old column and gives its name to the new one.
// The functions in this file recognize that from the table's definitions, so that row versions and differences treat
// the old and the new column as one, as after the migration of a key to bigint.

// successors maps the attribute numbers of the columns that were replaced in this way to those of their replacements.
func (t *Table) successors(from, to *change.Relation) map[int16]int16 {
	numbers := map[int16]int16{}
	for _, old := range from.Columns {
		if origin(to, &old) >= 0 {
			continue
		}
		if c := columnNamed(to, old.Name); c != nil && canHold(c, &old) && t.lastEpochWith(c, &old) >= 0 {
			numbers[old.AttNum] = c.AttNum
		}
	}
	return numbers
}

// replacedAt returns when a column took the place of another one, or zero.
func (t *Table) replacedAt(c *change.Column) (at history.AsOf) {
	for i := 1; i < len(t.Epochs); i++ {
		if old := columnNamed(t.shapeOf(i-1), c.Name); old != nil && old.AttNum != c.AttNum && t.lastEpochWith(c, old) >= 0 {
			at = history.AsOf{LSN: t.Epochs[i].In.LSN, Time: t.Epochs[i].In.Time}
		}
	}
	return at
}

// renumber gives replaced columns the numbers of their successors. A successor that exists already is still being
// filled, so it gets a number that matches no column.
func renumber(rel *change.Relation, successors map[int16]int16) *change.Relation {
	renumbered := *rel
	renumbered.Columns = slices.Clone(rel.Columns)
	for i, old := range rel.Columns {
		if number, ok := successors[old.AttNum]; ok {
			if k := origin(rel, &change.Column{AttNum: number}); k >= 0 && successors[number] == 0 {
				renumbered.Columns[k].AttNum = -1
			}
			renumbered.Columns[i].AttNum = number
		}
	}
	return &renumbered
}

func columnNamed(rel *change.Relation, name string) *change.Column {
	if i := slices.IndexFunc(rel.Columns, func(c change.Column) bool { return c.Name == name }); i >= 0 {
		return &rel.Columns[i]
	}
	return nil
}

func sameType(a, b *change.Column) bool { return a.TypeOID == b.TypeOID && a.TypMod == b.TypMod }

// canHold reports whether the values of an old column can be read as those of c without rounding.
func canHold(c, old *change.Column) bool {
	from, to := FieldType(old), FieldType(c)
	_, fromScale, _ := strings.Cut(from.DuckDB, ",")
	_, toScale, decimal := strings.Cut(to.DuckDB, ",")
	widenings := []string{"SMALLINT INTEGER", "SMALLINT BIGINT", "INTEGER BIGINT"}
	return sameType(c, old) || c.TypeOID == types.Text || decimal && fromScale == toScale ||
		c.TypeOID == old.TypeOID && to.DuckDB == "VARCHAR" || slices.Contains(widenings, from.DuckDB+" "+to.DuckDB)
}

// lastEpochWith returns the last epoch in which both columns existed, or -1.
func (t *Table) lastEpochWith(a, b *change.Column) int {
	i := len(t.Epochs) - 1
	for i >= 0 && (origin(t.shapeOf(i), a) < 0 || origin(t.shapeOf(i), b) < 0) {
		i--
	}
	return i
}

// wasCopied reports whether c had the value of a dropped column in every row, just before the drop.
func (h History) wasCopied(dropped, c *change.Column) (bool, error) {
	i := h.t.lastEpochWith(dropped, c)
	if i < 0 {
		return false, nil
	}
	g := &h.t.Gens[h.t.Epochs[i].N-1]
	value := func(of *change.Column) string {
		k := origin(h.t.shapeOf(i), of)
		if FieldType(c).DuckDB == "BIGINT" && canHold(c, dropped) { // much faster than text, for the largest tables
			return fmt.Sprintf("c%d", k)
		}
		return pgText(fmt.Sprintf("c%d", k), g.Types[k])
	}

	// A generation keeps its last rows, unless the table was copied again. Without rows, nothing is proven.
	end := h.t.Epochs.lastCommitIn(g.N)
	if slices.ContainsFunc(h.t.Away, func(f OffloadedFile) bool { return g.reads(f.N) && f.Last > end }) {
		return false, nil // some of them were offloaded
	}
	rows, err := h.log.Read(fmt.Sprintf("SELECT count(*) > 0 AND bool_and((%s) IS NOT DISTINCT FROM (%s)) FROM %s "+
		"WHERE hi IS NULL OR hi > %d", value(dropped), value(c), h.storedVersions(i, end, end), uint64(end)))
	return err == nil && rows[0][0] == true, err
}

// wasWidenedInPlace reports whether ALTER COLUMN made a column bigint and left its values alone, which USING need not do.
// The rewrite leaves a gap, after which every row must still have its key and its value.
func (h History) wasWidenedInPlace(old, c *change.Column) bool {
	if FieldType(c).DuckDB != "BIGINT" || !canHold(c, old) {
		return false
	}

	hasType := func(at Mark, want *change.Column) bool {
		shape := h.t.shapeOf(h.t.Epochs.indexAt(at.LSN))
		k := origin(shape, want)
		return k >= 0 && sameType(&shape.Columns[k], want)
	}

	for _, gap := range h.t.Gaps {
		if hasType(gap.From, old) && hasType(gap.To, c) {
			kept, err := h.keptValues(c, gap.From, gap.To)
			return err == nil && kept
		}
	}
	return false
}

// keptValues reports whether all rows at one point have the same integer at a later one. Zeros alone prove nothing.
func (h History) keptValues(c *change.Column, from, to Mark) (bool, error) {
	before, err := h.rowsAt(history.AsOf{LSN: from.LSN}, "true", h.currentProjection())
	if err != nil {
		return false, err
	}
	// The copy that ended the gap is stored even if the stream has not reached its LSN, which rowsAt would refuse.
	after, err := h.storedRowsAt(to.LSN, "true", h.currentProjection())
	if err != nil {
		return false, err
	}

	value := quote.Ident(types.Column(c.Name))
	columns := value
	for _, k := range PrimaryKey(h.t.Shape()) {
		columns += ", " + quote.Ident(types.Column(h.t.Shape().Columns[k].Name))
	}

	rows, err := h.log.Read(fmt.Sprintf(`SELECT EXISTS (FROM (%[1]s) WHERE %[3]s <> 0)
		AND NOT EXISTS (SELECT %[4]s FROM (%[1]s) EXCEPT ALL SELECT %[4]s FROM (%[2]s))`, before, after, value, columns))
	return err == nil && rows[0][0] == true, err
}
