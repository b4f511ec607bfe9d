package table

import (
	"cmp"
	"fmt"
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
)

// Reshaping is a change of a table's definition. It is stored as JSON.
type Reshaping struct {
	OID     uint32
	Version int32
	Lost    bool  `json:",omitempty"` // the new rows cannot be derived from the old ones
	In      Mark  // when the new definition was first certain
	Shared  []int `json:",omitempty"` // see Shareable
}

// Carries reports whether the rows for another version of the table can be derived from its current rows. rel is that
// version as it was just seen.
func (t *Table) Carries(version int32, rel *change.Relation) bool {
	from, to := t.Shape(), t.ShapeVersion(version)
	plan, ok := columnMapping(from, to)
	// Without a replica identity, updates were not sent.
	if !ok || len(to.Columns) == 0 || identified(to) && !identified(from) {
		return false
	}

	for _, c := range retyped(from, to) {
		isTimestampText := slices.Contains(t.AsText, c.Name) && isTimestamp(c) // the text may gain or lose a time zone
		if !t.hasSameFile(rel) || isTimestampText {
			return false
		}
	}
	return RowsKept(t.Trace, rel.Trace, plan, to)
}

// hasSameFile reports whether the primary certainly did not rewrite the table before it had the definition rel.
func (t *Table) hasSameFile(rel *change.Relation) bool {
	now := cmp.Or(rel.Later, rel).Trace
	return t.Trace != nil && now != nil && t.Trace.File == now.File
}

// Reshape changes the table to another version, or marks it for a new copy. stored is the last commit, and looked is
// the last catalog poll with the old definition.
func (w Writer) Reshape(r Reshaping, stored, looked Mark) error {
	w.t.Changed = true
	from, to := w.t.Shape(), w.t.ShapeVersion(r.Version)
	still := followRenames(w.t.AsText, from, to)
	w.t.Large = union(w.t.Large, followRenames(w.t.Large, from, to))
	if looked.LSN >= r.In.LSN && stored.LSN < r.In.LSN { // the poll ran while the change's commit was not yet visible
		looked = stored
	}
	last := w.t.lastSeen(looked)
	if r.Lost {
		w.t.AsText = union(w.t.AsText, still) // the old definition stays until the copy
		w.t.Lose(stored, looked)
		// Only the catalog's trace showed the change, so it may have happened at any time since the last poll.
		if r.Version == w.t.Version {
			w.t.Lost.Stored = w.t.Lost.Looked
		}
		w.t.Lost.Looked = last // nothing was missed, so a poll after the last commit counts too
		w.t.Note = "the table is copied again after a change of its columns"
		return nil
	}

	plan, _ := columnMapping(from, to)
	w.t.AsText = still
	if !w.t.keepsKey(to, plan) {
		if err := w.Compact(); err != nil {
			return err
		}
		w.t.KeyConstraint = 0
	}

	if plan == nil {
		w.t.Version, w.t.Current().Version = r.Version, r.Version
	} else if err := w.deriveGen(r.Version, plan, r.Shared); err != nil {
		return err
	}
	w.beginEpoch(last, r.In)
	w.t.Epochs.Last().Retyped = retyped(from, to) != nil
	return nil
}

// keepsKey reports whether the delta tables remain valid for another definition, given its columnMapping.
func (t *Table) keepsKey(to *change.Relation, plan []int) bool {
	old, next := t.Layout().keys(), mergeKeys(to, t.KeyConstraint)
	if plan == nil {
		return slices.Equal(old, next)
	}
	types := t.NextGen(to).Types
	return slices.EqualFunc(old, next, func(j, k int) bool {
		return plan[k] == j && types[k] == t.Current().Types[j]
	})
}

// Widen starts a new generation in which a column is stored as text, from the commit in. last is the previous commit.
func (w Writer) Widen(col int, last, in Mark) error {
	w.t.AsText = append(w.t.AsText, w.t.Shape().Columns[col].Name)
	// This is not journaled, and a replay could choose other generations to share.
	if err := w.deriveGen(w.t.Version, w.t.Current().columnIndexes(), nil); err != nil {
		return err
	}
	w.beginEpoch(last, in)
	return nil
}

// deriveGen starts a generation that has the current rows in the columns of a version. plan is their columnMapping. It
// copies the rows of the generations that are not shared.
func (w Writer) deriveGen(version int32, plan, shared []int) error {
	to := w.t.ShapeVersion(version)
	for i, j := range plan {
		if c := &to.Columns[i]; j < 0 && c.Missing != nil && !duckdb.Fits(FieldType(c).DuckDB, []byte(*c.Missing)) {
			w.t.AsText = append(w.t.AsText, c.Name)
		}
	}

	w.t.EndCompaction()
	copied := slices.DeleteFunc(w.t.Layout().liveStores(), func(g *Generation) bool { return slices.Contains(shared, g.N) })
	if err := w.settle(copied, len(shared) == 0); err != nil {
		return err
	}

	w.t.DeltaGen = w.t.Layout().deltaStart()
	if err := w.newGen(version); err != nil {
		return err
	}
	g := w.t.Current()
	sources, err := w.columnSources(g, to, plan)
	if err != nil {
		return err
	}

	g.Shared, g.Sources = shared, sources
	l := w.t.Layout()
	var statements []string
	for _, store := range copied {
		statements = append(statements, fmt.Sprintf("INSERT INTO %s SELECT %slo FROM %s b", l.stored().Base,
			l.columnsAs(store, g), store.Stored(l.oid).Base))
	}
	if len(shared) == 0 {
		g.Sources = nil // as before format 8, whose generations a replay must reproduce
	}
	if w.t.Delta > 0 {
		statements = append(statements, g.createNewer(l.oid))
	}
	return w.conn.ExecAll(append(statements, l.viewSQL())...)
}

// settle leaves only current rows outside the history of some generations, so that they can be copied. If these are
// all the table's rows, it compacts the table.
func (w Writer) settle(stores []*Generation, all bool) error {
	if all || w.t.Delta == 0 {
		return w.Compact()
	}

	for _, store := range stores {
		uncompacted, err := w.countNewer(store, 1)
		if err != nil {
			return err
		}
		if uncompacted > 0 { // only in a replay, which compacts at other times
			return w.Compact()
		}
		if err := w.conn.ExecAll(w.t.endBaseSQL(store)...); err != nil {
			return err
		}
	}
	return nil
}

// columnSources describes the columns of a new generation, given its definition and their columnMapping.
func (w Writer) columnSources(g *Generation, rel *change.Relation, plan []int) ([]ColumnSource, error) {
	sources := make([]ColumnSource, len(plan))
	for k, j := range plan {
		sources[k].Column = j
		missing := rel.Columns[k].Missing
		if j >= 0 || missing == nil {
			continue
		}

		// DuckDB cannot parse every text that PostgreSQL prints.
		row := make([]change.Value, len(plan))
		row[k] = change.Value{State: change.Set, Text: []byte(*missing)}
		parsed, err := sqlValues(w.conn, g, []int{k}, [][]change.Value{row}, nil)
		if err != nil {
			return nil, err
		}
		text, _, err := duckdb.One[string](w.conn, "SELECT "+outText(fmt.Sprintf("c%d", k), g.Types[k])+" FROM "+parsed.SQL("x"))
		parsed.Close()
		if err != nil {
			return nil, err
		}
		sources[k].Default = &text
	}
	return sources, nil
}

// wasAlteredInPlace reports whether a column kept its values between two epochs, in either order. A change of its type
// that rewrote the table may have had a USING clause.
func (t *Table) wasAlteredInPlace(c *change.Column, a, b int) bool {
	for i := min(a, b) + 1; i <= max(a, b); i++ {
		before, after := t.shapeOf(i-1), t.shapeOf(i)
		j, k := origin(before, c), origin(after, c)
		if j < 0 || k < 0 || !sameType(&before.Columns[j], &after.Columns[k]) && !t.Epochs[i].Retyped {
			return false
		}
	}
	return true
}
