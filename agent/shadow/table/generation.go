package table

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// newGen creates the empty storage of a table's next generation.
func (t Writer) newGen(version int32) error {
	g := t.NextGen(t.ShapeVersion(version))
	g.Version = version
	t.Gens, t.Version = append(t.Gens, g), version
	t.Changed = true
	if err := t.w.ExecAll(g.Create(t.OID, Keys(t.ShapeVersion(version)))...); err != nil {
		return err
	}
	return t.ShowLarge()
}

func (g *Generation) columnIndexes() []int {
	all := make([]int, len(g.Types))
	for i := range all {
		all[i] = i
	}
	return all
}

// Define returns the definitions of the given columns (nil = all), each followed by a comma.
func (g *Generation) Define(cols []int) string {
	if cols == nil {
		cols = g.columnIndexes()
	}
	var b strings.Builder
	for _, i := range cols {
		fmt.Fprintf(&b, "c%d %s, ", i, g.Types[i])
	}
	return b.String()
}

// NextGen describes the next generation for a table definition.
func (t *Table) NextGen(rel *change.Relation) Generation {
	g := Generation{N: len(t.Gens) + 1, Types: make([]string, len(rel.Columns))}
	for i, c := range rel.Columns {
		g.Types[i] = types.Of(c.TypeOID, c.TypMod).DuckDB
		if slices.Contains(t.AsText, c.Name) {
			g.Types[i] = "VARCHAR"
		}
	}
	return g
}

// Create returns the statements that create a generation's tables, replacing any left by an interrupted copy.
func (g *Generation) Create(oid uint32, keys []int) []string {
	s, cols := g.Stored(oid), g.Define(nil)
	made := []string{
		"CREATE OR REPLACE TABLE " + s.Base + " (" + cols + "lo UBIGINT)",
		"CREATE OR REPLACE TABLE " + s.Past + " (" + cols + "lo UBIGINT, hi UBIGINT)",
		"CREATE OR REPLACE VIEW " + s.View + " AS FROM " + s.Base,
	}
	return append(made, g.createDeltas(oid, keys)...)
}

// ExportColumns lists a generation's columns for Parquet export, followed by more. Parquet would truncate intervals, so each
// is split into its three parts.
func (g *Generation) ExportColumns(more ...string) string {
	return g.converted("CASE WHEN %[1]s IS NOT NULL THEN {'months': (date_part('year', %[1]s) * 12 + "+
		"date_part('month', %[1]s))::INTEGER, 'days': date_part('day', %[1]s)::INTEGER, "+
		"'us': date_part('hour', %[1]s)::BIGINT * 3600000000 + date_part('minute', %[1]s)::BIGINT * 60000000 "+
		"+ date_part('microseconds', %[1]s)::BIGINT} END AS %[1]s", more)
}

// ImportColumns is the reverse of ExportColumns.
func (g *Generation) ImportColumns(more ...string) string {
	return g.converted("to_months(%[1]s.months) + to_days(%[1]s.days) + to_microseconds(%[1]s.us) AS %[1]s", more)
}

func (g *Generation) converted(interval string, more []string) string {
	cols := make([]string, len(g.Types))
	for i, typ := range g.Types {
		cols[i] = fmt.Sprintf("c%d", i)
		if typ == "INTERVAL" {
			cols[i] = fmt.Sprintf(interval, cols[i])
		}
	}
	return strings.Join(append(cols, more...), ", ")
}

// refill fills the current generation from the previous one.
func (t Writer) refill(old string, plan []int, to *change.Relation) error {
	row, cols := make([]change.Value, len(plan)), ""
	for i, j := range plan {
		if j >= 0 {
			cols += fmt.Sprintf("o.c%d, ", j)
			continue
		}
		cols += fmt.Sprintf("x.c%d, ", i)
		if m := to.Columns[i].Missing; m != nil {
			row[i] = change.Value{State: change.Set, Text: []byte(*m)}
		}
	}
	// One row with the values that older rows have in the added columns.
	added, err := sqlValues(t.w, t.Current(), t.Current().columnIndexes(), [][]change.Value{row}, nil)
	if err != nil {
		return err
	}
	defer added.Close()
	return t.w.Exec(fmt.Sprintf("INSERT INTO %s SELECT %so.lo FROM %s o, %s", t.Stored().Base, cols, old, added.SQL("x")))
}

// Widen starts a new generation in which a column is stored as text, from the commit in. last is the previous commit.
func (t Writer) Widen(col int, last, in Mark) error {
	if err := t.Compact(); err != nil {
		return err
	}
	t.AsText = append(t.AsText, t.Shape().Columns[col].Name)
	old, types := t.Stored().Base, t.Current().Types
	if err := t.newGen(t.Version); err != nil {
		return err
	}
	t.beginEpoch(last, in)
	replaced := fmt.Sprintf("* REPLACE (%s AS c%d)", asText(fmt.Sprintf("c%d", col), types[col]), col)
	return t.w.Exec("INSERT INTO " + t.Stored().Base + " SELECT " + replaced + " FROM " + old)
}

// Carries reports whether the rows for another version of the table can be derived from its current rows.
func (t *Table) Carries(version int32, trace *change.Trace) bool {
	from, to := t.Shape(), t.ShapeVersion(version)
	plan, ok := columnMapping(from, to)
	// Without a replica identity, updates were not sent.
	if !ok || len(to.Columns) == 0 || identified(to) && !identified(from) {
		return false
	}
	return RowsKept(t.Trace, trace, plan, to)
}

// Reshape moves the table's rows to storage for another version or, if lost is set, marks the table for a new copy.
// stored is the last commit, looked is the last catalog poll with the old definition, and in is the first sight of the
// new one.
func (t Writer) Reshape(version int32, lost bool, stored, looked, in Mark) error {
	t.Changed = true
	from, to := t.Shape(), t.ShapeVersion(version)
	still := followRenames(t.AsText, from, to)
	t.Large = union(t.Large, followRenames(t.Large, from, to))
	last := t.lastSeen(looked)
	if lost {
		t.AsText = union(t.AsText, still) // the old definition stays until the copy
		t.Lose(stored, looked)
		// Only the catalog's trace showed the change, so it may have happened at any time since the last poll.
		if version == t.Version {
			t.Lost.Stored = t.Lost.Looked
		}
		t.Lost.Looked = last // nothing was missed, so a poll after the last commit counts too
		t.Note = "the table is copied again after a change of its columns"
		return nil
	}
	plan, _ := columnMapping(from, to)
	sameKeys := slices.Equal(Keys(from), Keys(to))
	if plan != nil || !sameKeys {
		if err := t.Compact(); err != nil {
			return err
		}
	}
	t.AsText = still
	if plan == nil {
		t.Version, t.Current().Version = version, version
		t.beginEpoch(last, in)
		if sameKeys {
			return nil
		}
		// The table of ended keys needs the new key columns.
		return t.w.ExecAll(append(t.Current().createDeltas(t.OID, Keys(to)), t.createViewSQL(t.current()))...)
	}
	for i, j := range plan {
		if c := &to.Columns[i]; j < 0 && c.Missing != nil && !duckdb.Fits(FieldType(c).DuckDB, []byte(*c.Missing)) {
			t.AsText = append(t.AsText, c.Name)
		}
	}
	old := t.Stored().Base
	if err := t.newGen(version); err != nil {
		return err
	}
	t.beginEpoch(last, in)
	return t.refill(old, plan, to)
}

// AddTextColumns adds the current and former columns that are or were stored as text instead of their DuckDB type.
func (t *Table) AddTextColumns(names map[string]bool) {
	for i, e := range t.Epochs {
		for k, c := range t.shapeOf(i).Columns {
			if t.Gens[e.N-1].Types[k] == "VARCHAR" && FieldType(&c).DuckDB != "VARCHAR" {
				names[c.Name] = true
			}
		}
	}
}

// Adopt makes a newly copied generation current and ends all previous rows. It returns the gap that this closes, if
// any.
func (t Writer) Adopt(g Generation, f *Filter, looked, at Mark) (closed *gap, err error) {
	if err := t.endAll(at.LSN); err != nil {
		return nil, err
	}
	last, closed := t.knownUntil(g.Version, looked, at)
	t.Gens, t.Version, t.Synced, t.Filter, t.Await, t.Note = append(t.Gens, g), g.Version, true, f, nil, ""
	t.Shaped, t.Unlogged, t.Unfilled, t.Merges, t.Changed = nil, false, false, 0, true
	t.beginEpoch(last, at)
	return closed, t.ShowLarge()
}

// knownUntil returns until when the stored rows were certain, now that they are replaced, and any gap that this closes.
func (t *Table) knownUntil(version int32, looked, at Mark) (last Mark, closed *gap) {
	if t.Version > 0 {
		closed = t.closeLoss(t.Shape(), t.ShapeVersion(version), at)
	}
	if closed != nil {
		return closed.From, closed
	}
	return t.lastSeen(looked), nil
}

const unlogged = "its changes are not in the log: it is read again when they show"

// BeginUnlogged ends the known rows of an unlogged table or materialized view, and starts a generation for a new
// version. It returns the gap that this closes, if any.
func (t Writer) BeginUnlogged(version int32, looked, at Mark) (closed *gap, err error) {
	if err := t.endAll(at.LSN); err != nil {
		return nil, err
	}
	last, closed := t.knownUntil(version, looked, at)
	if err := t.newGen(version); err != nil {
		return nil, err
	}
	t.beginEpoch(last, at)
	t.Synced, t.Unlogged, t.Note = true, true, unlogged
	return closed, nil
}

// fullyExpired reports whether all of an earlier generation has expired.
func (t *Table) fullyExpired(g *Generation) bool { return t.Epochs.left(g.N) <= t.Expired }

// LostBefore reports whether the table's rows have been unknown since before a commit.
func (t *Table) LostBefore(upTo history.LSN) bool {
	return t.Lost != nil && max(t.Lost.Stored.LSN, t.Lost.Looked.LSN) < upTo
}

// Expires reports whether anything outside the change log ended by upTo and can be removed.
func (t Writer) Expires(upTo history.LSN) (bool, error) {
	if t.Dropped != 0 && t.Dropped <= upTo || t.Before > t.Expired && t.Before <= upTo ||
		slices.ContainsFunc(t.Away, func(a OffloadedFile) bool { return a.Last <= upTo }) ||
		slices.ContainsFunc(t.Gens, func(g Generation) bool { return !t.fullyExpired(&g) && t.Epochs.left(g.N) <= upTo }) {
		return true, nil
	}
	var ended []string
	if t.LostBefore(upTo) {
		ended = append(ended, "("+t.uncompacted(t.Current())+")")
	}
	if t.Renewed.LSN > 0 {
		for _, g := range t.Gens {
			ended = append(ended, fmt.Sprintf("%s WHERE hi <= %d", g.Stored(t.OID).Past, uint64(upTo)))
		}
	}
	for _, rows := range ended {
		found, err := t.w.Rows("SELECT 1 FROM " + rows + " LIMIT 1")
		if err != nil || len(found) > 0 {
			return true, err
		}
	}
	return false, nil
}

// Expire removes the versions that ended by upTo and, if lost is set, the last known rows.
func (t Writer) Expire(upTo Mark, lost bool) error {
	if lost {
		if err := t.Compact(); err != nil {
			return err
		}
	}
	for _, g := range t.Gens {
		if t.fullyExpired(&g) {
			continue
		}
		s := g.Stored(t.OID)
		expired := []string{fmt.Sprintf("DELETE FROM %s WHERE hi <= %d", s.Past, uint64(upTo.LSN))}
		if lost || t.Epochs.left(g.N) <= upTo.LSN { // also rows that were current at a column change
			expired = append(expired, "DELETE FROM "+s.Base)
		}
		if err := t.w.ExecAll(expired...); err != nil {
			return err
		}
	}
	if upTo.LSN > t.Since && len(t.Epochs) > 0 { // no epochs: not yet copied, with data of an earlier table
		t.Since, t.SinceTime = upTo.LSN, upTo.Time
	}
	t.dropExpiredOffloads(upTo.LSN)
	t.Expired, t.Changed = upTo.LSN, true
	return nil
}

// Forget removes a dropped table whose whole history has expired. Its OID stays, because older change log files use it.
func (t Writer) Forget(upTo history.LSN) error {
	for _, g := range t.Gens {
		s := g.Stored(t.OID)
		if err := t.w.ExecAll(append(s.dropDeltas(), "DROP TABLE "+s.Base, "DROP TABLE "+s.Past)...); err != nil {
			return err
		}
	}
	*t.Shapes = nil
	*t.Table = Table{OID: t.OID, Shapes: t.Shapes, Dropped: t.Dropped, DroppedTime: t.DroppedTime, Expired: upTo,
		Parts: t.endedParts(), Changed: true}
	return nil
}

// Forgotten reports whether nothing is left of a table.
func (t *Table) Forgotten() bool { return t.Dropped != 0 && len(t.Gens) == 0 && t.Dropped <= t.Expired }

// ReuseOID passes a dropped table's OID to another relation; copied is true if that relation will be captured. The
// earlier table's data stays stored but inaccessible until it expires.
func (t *Table) ReuseOID(copied bool) {
	was := *t
	*t = Table{OID: t.OID, Shapes: t.Shapes, Version: t.Version, Gens: t.Gens, Large: t.Large, Away: t.Away, Left: t.Left,
		Parts: t.endedParts(), Expired: t.Expired, Before: t.Dropped, Changed: true}
	if !copied {
		t.Dropped, t.DroppedTime, t.Synced, t.Note = was.Dropped, was.DroppedTime, true, was.Note
	}
}

// OIDReused reports whether an uncaptured relation has taken over the table's OID.
func (t *Table) OIDReused() bool { return t.Dropped != 0 && t.Before == t.Dropped }

// Drop ends the table. Its history can still be read.
func (t Writer) Drop(looked, at Mark) error {
	if e := t.Epochs.Last(); e != nil {
		e.Last = t.lastSeen(looked)
		at.LSN = max(at.LSN, e.Last.LSN)
	}
	t.Dropped, t.DroppedTime, t.Note, t.Changed = at.LSN, at.Time, "dropped on the primary", true
	copied := (&Generation{N: len(t.Gens) + 1}).Stored(t.OID) // a copy in progress
	if err := t.w.ExecAll(append(copied.dropDeltas(), "DROP TABLE IF EXISTS "+copied.Base,
		"DROP TABLE IF EXISTS "+copied.Past)...); err != nil || len(t.Gens) == 0 {
		return err
	}
	t.Synced = true // the history is readable, except where its rows were unknown
	if t.Lost != nil {
		t.Gaps, t.Lost = append(t.Gaps, gap{From: t.Lost.Looked, To: at}), nil
	}
	return t.endAll(at.LSN)
}

// DropLeftovers drops the views and delta tables of earlier generations, which were kept for running statements.
func (t Writer) DropLeftovers() error {
	for _, g := range t.Gens[:max(len(t.Gens)-1, 0)] {
		if err := t.w.ExecAll(g.Stored(t.OID).dropDeltas()...); err != nil {
			return err
		}
	}
	return nil
}

func (s Stored) dropDeltas() []string {
	return []string{"DROP VIEW IF EXISTS " + s.View, "DROP TABLE IF EXISTS " + s.Newer, "DROP TABLE IF EXISTS " + s.Ended}
}

// Export is a DuckDB table and the SELECT that exports it to Parquet.
type Export struct{ Name, SQL string }

// Exports lists the tables of all unexpired generations.
func (t *Table) Exports() (all []Export) {
	for i := range t.Gens {
		g := &t.Gens[i]
		if t.fullyExpired(g) {
			continue
		}
		s := g.Stored(t.OID)
		now, past := "SELECT "+g.ExportColumns("lo")+" FROM "+s.Base, "SELECT "+g.ExportColumns("lo", "hi")+" FROM "+s.Past
		if i == len(t.Gens)-1 && t.Delta > 0 { // export the deltas as if they were compacted
			now = "SELECT " + g.ExportColumns("lo") + " FROM (" + t.currentWithDeltas() + ")"
			past += " UNION ALL SELECT " + g.ExportColumns("lo", "hi") + " FROM (" + t.uncompacted(g) + ") WHERE " +
				kept("lo", "hi", t.Expired)
		}
		all = append(all, Export{s.Base, now}, Export{s.Past, past})
	}
	return all
}

// Restore creates the generations' tables, and calls fill with each table and the select list that reads its export.
func (t Writer) Restore(fill func(name, columns string) error) error {
	t.Delta, t.Changed = 0, true
	for i := range t.Gens {
		g, s := &t.Gens[i], t.Gens[i].Stored(t.OID)
		err := t.w.ExecAll(g.Create(t.OID, Keys(t.ShapeVersion(g.Version)))...)
		if err == nil && t.fullyExpired(g) {
			continue
		}
		if err == nil {
			err = fill(s.Past, g.ImportColumns("lo", "hi"))
		}
		if err == nil {
			err = fill(s.Base, g.ImportColumns("lo"))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// texts returns the indexes of the columns that can hold references.
func (g *Generation) texts() (cols []int) {
	for i, typ := range g.Types {
		if ValueFunctions[typ] != "" {
			cols = append(cols, i)
		}
	}
	return cols
}

// Remove deletes the current rows with the given keys without recording history. Columns in large may hold references.
func (g *Generation) Remove(w *duckdb.Conn, oid uint32, key, large []int, rows [][]change.Value) error {
	wanted, err := sqlValues(w, g, key, rows, nil)
	if err != nil {
		return err
	}
	defer wanted.Close()
	return w.Exec(g.deleteSQL(g.Stored(oid).Base, wanted, key, large))
}
