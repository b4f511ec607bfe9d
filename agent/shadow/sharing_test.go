package shadow

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// evolving is the model of a table whose columns change without a rewrite. Its key is the column with the number 2.
type evolving struct {
	rnd    *rand.Rand
	rel    *change.Relation
	rows   map[int]map[int16]string // by key and attribute number
	states map[history.LSN]string
}

func numericTypMod(precision int32) int32 { return precision<<16 | 2 + 4 }

func newEvolving(seed uint64, identity change.Identity) *evolving {
	e := &evolving{rnd: rand.New(rand.NewPCG(seed, 2)), rel: items(), rows: map[int]map[int16]string{},
		states: map[history.LSN]string{}}
	e.rel.Identity, e.rel.Trace = identity, &change.Trace{File: 1, Width: 4}
	e.rel.Columns = []change.Column{
		{Name: "first", TypeOID: types.Int4, TypMod: -1, AttNum: 1},
		{Name: "id", TypeOID: types.Int4, TypMod: -1, AttNum: 2, Key: true},
		{Name: "body", TypeOID: types.Varchar, TypMod: 14, AttNum: 3},
		{Name: "price", TypeOID: types.Numeric, TypMod: numericTypMod(4), AttNum: 4},
	}
	return e
}

func (e *evolving) value(c *change.Column) string {
	if c.TypeOID == types.Numeric {
		return fmt.Sprintf("0.%02d", e.rnd.IntN(100))
	}
	return fmt.Sprint(e.rnd.IntN(1000))
}

func (e *evolving) texts(id int) (texts []string) {
	for _, c := range e.rel.Columns {
		texts = append(texts, e.rows[id][c.AttNum])
	}
	return texts
}

// write gives a row new values.
func (e *evolving) write(id int) []change.Value {
	e.rows[id] = map[int16]string{}
	for _, c := range e.rel.Columns {
		e.rows[id][c.AttNum] = e.value(&c)
	}
	e.rows[id][2] = fmt.Sprint(id)
	return row(e.texts(id)...)
}

// modify changes a few rows.
func (e *evolving) modify() (changes []change.Change) {
	for range 1 + e.rnd.IntN(3) {
		id := e.rnd.IntN(60)
		c := change.Change{Op: change.Insert, Relation: e.rel}
		if e.rows[id] != nil {
			c.Op, c.Before = change.Update, row(e.texts(id)...)
		}
		if c.Op == change.Update && e.rnd.IntN(4) == 0 {
			c.Op = change.Delete
			delete(e.rows, id)
		} else {
			c.After = e.write(id)
		}
		changes = append(changes, c)
	}
	return changes
}

// alter adds, drops, renames or widens a column.
func (e *evolving) alter() {
	rel := *e.rel
	rel.Columns, rel.Trace = slices.Clone(rel.Columns), new(*rel.Trace)
	e.rel = &rel

	k := e.rnd.IntN(len(rel.Columns))
	switch c, n := &rel.Columns[k], e.rnd.IntN(6); {
	case n == 0 && !c.Key:
		rel.Columns = slices.Delete(rel.Columns, k, k+1)
	case n == 1 && !c.Key:
		c.Name += "r"
	case n < 4 && c.TypeOID == types.Varchar:
		c.TypeOID, c.TypMod = types.Text, -1
	case n < 4 && c.TypeOID == types.Numeric && c.TypMod < numericTypMod(50):
		c.TypMod += 19 << 16 // eventually beyond DuckDB's precision
	default:
		rel.Trace.Width++
		added := newEvolving(0, 0).rel.Columns[2+e.rnd.IntN(2)]
		added.Name, added.AttNum = fmt.Sprint("added", rel.Trace.Width), rel.Trace.Width
		value := "~"
		if n%2 == 0 {
			value = e.value(&added)
			added.Missing = &value
		}
		rel.Columns = append(rel.Columns, added)
		for _, values := range e.rows {
			values[added.AttNum] = value
		}
	}
}

func (e *evolving) remember(at history.LSN) {
	var lines []string
	for _, id := range slices.Sorted(maps.Keys(e.rows)) {
		lines = append(lines, strings.Join(e.texts(id), "|"))
	}
	e.states[at] = strings.Join(lines, "\n")
}

// check compares the table as of a position with the model. at is 0 for the current rows, which are those of last.
func (e *evolving) check(t *testing.T, d *DB, at, last history.LSN) {
	t.Helper()
	ref := history.Ref{OID: e.rel.OID, AsOf: history.AsOf{LSN: at}, Historic: at != 0}
	if at == 0 {
		at = last
	}
	got := ask(t, d, "SELECT COLUMNS(*)::VARCHAR FROM ("+source(t, d, ref)+") t ORDER BY t.id")
	if got != e.states[at] {
		t.Fatalf("rows as of %d:\n%s\nwant:\n%s", uint64(at), got, e.states[at])
	}
}

// compareUndo compares what undoing a range of commits would be based on.
func compareUndo(t *testing.T, dbs [2]*DB, from, to history.LSN) {
	t.Helper()
	var got [2]string
	for i, d := range dbs {
		all, err := d.Transitions(t.Context(), &history.Script{From: history.AsOf{LSN: from}, To: history.AsOf{LSN: to}})
		got[i] = fmt.Sprint(err)
		for _, tr := range all {
			for _, rows := range []string{tr.Now, tr.Before, tr.After, tr.Changed} {
				if rows != "" {
					got[i] += "\n\n" + ask(t, d, "FROM ("+rows+") ORDER BY ALL")
				}
			}
		}
	}
	if got[0] != got[1] {
		t.Fatalf("undoing %d to %d: copied generations give\n%s\nshared ones give\n%s", uint64(from), uint64(to), got[0], got[1])
	}
}

// deploy runs random changes of rows and columns in two shadows, and returns the last commit. The second shadow's
// compactions are abandoned at any step.
func (e *evolving) deploy(t *testing.T, dbs [2]*DB) (last history.LSN) {
	steps := &steps{d: dbs[1]}
	defer steps.leave()

	for last = 20; ; last += 2 {
		var first []change.Change
		if e.rnd.IntN(4) == 0 {
			first = e.modify()
		}
		if last%4 == 0 {
			e.alter()
		}
		changes := []change.Change{{Op: change.Insert, Relation: e.rel, After: e.write(100 + int(last))}}
		if first == nil { // otherwise a copy shows an added default in versions that never had it
			changes = append(changes, e.modify()...)
		}
		for _, d := range dbs {
			putPart(t, d, last, first)
			put(t, d, last, changes...)
		}
		e.remember(last)
		e.check(t, dbs[1], 0, last)
		if last == 100 {
			return last
		}

		switch e.rnd.IntN(12) {
		case 0:
			compactItems(t, dbs[1])
		case 1:
			steps.leave()
			noErrors(t, dbs[1].Checkpoint(t.Context()))
		default:
			for range e.rnd.IntN(8) {
				steps.take(t, 1+e.rnd.Int64N(8))
			}
		}
	}
}

// The first shadow copies its rows at each column change, and the second shares all but the smallest generations.
func TestSharedGenerationsKeepHistory(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seed       uint64
		identity   change.Identity
		constraint uint32
	}{
		"key":                {0, change.IdentityDefault, 0},
		"whole rows":         {2, change.IdentityFull, 0},
		"whole rows and key": {1, change.IdentityFull, 7},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEvolving(c.seed, c.identity)
			e.rel.KeyConstraint = c.constraint
			var rows [][]change.Value
			for id := range 40 {
				rows = append(rows, e.write(id))
			}
			e.remember(10)

			var dbs [2]*DB
			for i, direct := range []int64{1 << 40, 20} {
				dbs[i] = openWithoutBackground(t, Options{Dir: t.TempDir(), Direct: direct, Keep: Limit{Age: time.Minute}})
				load(t, dbs[i], e.rel, 10, rows...)
			}
			noErrors(t, dbs[1].Reshape(t.Context(), e.rel, nil, table.Mark{LSN: 10, Time: stamp(10)}))
			last := e.deploy(t, dbs)
			if got := dbs[1].tables.all[10]; len(got.Current().Shared) < 2 || got.KeyConstraint != c.constraint {
				t.Errorf("shared generations = %v, constraint = %d; want several and %d", got.Current().Shared,
					got.KeyConstraint, c.constraint)
			}

			for at := range e.states {
				e.check(t, dbs[1], at, last)
			}
			compareHistories(t, dbs, 20, last)

			noErrors(t, dbs[1].Seal())
			dbs[1].shut()
			_, err := Rebuild(t.Context(), *dbs[1].options, nil)
			noErrors(t, err)
			dbs[1] = openWithoutBackground(t, *dbs[1].options)
			e.check(t, dbs[1], 0, last)
			compareHistories(t, dbs, 20, last)

			erased := table.Selection{Columns: []string{"id"}, Keys: [][]string{{"1"}, {"2"}, {"3"}, {"4"}, {"5"}, {"6"}}}
			for _, d := range dbs {
				noErrors(t, eraseItems(t.Context(), d, erased, func(string) {}))
			}
			e.check(t, dbs[1], 0, last)
			compareHistories(t, dbs, 20, last)

			for _, d := range dbs {
				noErrors(t, d.Expire(t.Context(), stamp(126)))
			}
			e.check(t, dbs[1], 0, last)
			compareHistories(t, dbs, 66, last)
		})
	}
}

// compareHistories compares some states, intervals and ranges to undo between two commits.
func compareHistories(t *testing.T, dbs [2]*DB, first, last history.LSN) {
	t.Helper()
	for at := first; at <= last; at += 34 {
		compare(t, dbs, history.Ref{AsOf: history.AsOf{LSN: at}})
		compare(t, dbs, history.Ref{Versions: true, AsOf: history.AsOf{LSN: at}})
		compare(t, dbs, history.Ref{Versions: true, Since: history.AsOf{LSN: at}})
		compareUndo(t, dbs, at, min(at+10, last))
	}
}

// withoutBody returns items after DROP COLUMN body.
func withoutBody() *change.Relation {
	rel := items()
	rel.Columns = slices.Delete(rel.Columns, 1, 2)
	return rel
}

func TestDroppedColumnLeavesSharedGeneration(t *testing.T) {
	t.Parallel()
	erase := func(s table.Selection) func(*testing.T, *DB) {
		return func(t *testing.T, d *DB) { noErrors(t, eraseItems(t.Context(), d, s, func(string) {})) }
	}
	for name, remove := range map[string]func(*testing.T, *DB){
		"erased column": erase(table.Selection{Columns: []string{"body"}}),
		"erased rows":   erase(table.Selection{Columns: []string{"body"}, Keys: [][]string{{"SECRET"}}}),
		"expired beside a reader and a compaction": func(t *testing.T, d *DB) {
			reader, err := d.file.connect()
			noErrors(t, err, beginSnapshot(reader))
			steps := &steps{d: d}
			steps.take(t, 1)

			// With a pin, the transaction that clears the column also compacts the table.
			noErrors(t, d.PinFor(t.Context(), "snapshot", 30, []uint32{10}), d.Expire(t.Context(), stamp(160)))
			put(t, d, 170, change.Change{Op: change.Update, Relation: withoutBody(), After: row("1", "1")})

			crashed := t.TempDir()
			noErrors(t, os.CopyFS(crashed, os.DirFS(d.options.Dir)))
			recovered := openWithoutBackground(t, Options{Dir: crashed})
			shows(t, recovered, history.Ref{OID: 10, AsOf: history.AsOf{LSN: 170}}, "1|1", "2|20", "3|30", "4|4")

			compactItems(t, d)
			rows, err := reader.Rows("SELECT c1 FROM b10_1 WHERE c0 = 1")
			if got := fmt.Sprint(rows, err); got != "[[SECRET]] <nil>" {
				t.Errorf("the older snapshot shows %s, want its value", got)
			}
			reader.Close()
			erase(table.Selection{Columns: []string{"id"}, Keys: [][]string{{"0"}}})(t, d) // rewrites the files
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := openWithoutBackground(t, Options{Dir: t.TempDir(), Keep: Limit{Age: time.Minute}})
			load(t, d, items(), 10, row("1", "SECRET", "1"), row("2", "SECRET", "2"), row("3", "SECRET", "3"))
			put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("2", "SECRET", "20")})
			put(t, d, 30, change.Change{Op: change.Insert, Relation: withoutBody(), After: row("4", "4")})
			put(t, d, 90, change.Change{Op: change.Update, Relation: withoutBody(), After: row("3", "30")})
			shows(t, d, history.Ref{OID: 10}, "1|1", "2|20", "3|30", "4|4")

			remove(t, d)
			shows(t, d, history.Ref{OID: 10}, "1|1", "2|20", "3|30", "4|4")
			shows(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: 90}}, "1|1", "2|20", "3|30", "4|4")
			if names := filesWithSecret(t, d.options.Dir, nil); names != nil {
				t.Errorf("files with the dropped values = %v, want none", names)
			}
		})
	}
}

func TestPinKeepsDroppedColumnOfSharedGeneration(t *testing.T) {
	t.Parallel()
	d := openManual(t, Options{Keep: Limit{Age: time.Minute}, Direct: -1})
	load(t, d, items(), 10, row("1", "a", "1"))
	put(t, d, 20, change.Change{Op: change.Insert, Relation: items(), After: row("2", "b", "2")})
	noErrors(t, d.PinFor(t.Context(), "snapshot", 20, []uint32{10}))
	put(t, d, 30, change.Change{Op: change.Delete, Relation: withoutBody(), Before: row("2", "-")})
	noErrors(t, d.Expire(t.Context(), stamp(100)))
	shows(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: 20}, Historic: true}, "1|a|1", "2|b|2")

	noErrors(t, d.Unpin(t.Context(), "snapshot"))
	noErrors(t, d.Expire(t.Context(), stamp(100)))
	d = rebuilt(t, d)
	shows(t, d, history.Ref{OID: 10}, "1|1")
	if got := ask(t, d, "SELECT count(c1) FROM b10_1"); got != "0" {
		t.Errorf("stored values of the dropped column = %s, want 0", got)
	}
}

func TestErasureMatchesDefaultOfAddedColumnInSharedGeneration(t *testing.T) {
	t.Parallel()
	d := openWithoutBackground(t, Options{Dir: t.TempDir(), Direct: -1})
	load(t, d, items(), 10, row("1", "a", "1"), row("2", "b", "2"), row("3", "c", "3"))
	put(t, d, 20, change.Change{Op: change.Delete, Relation: items(), Before: row("3", "-", "-")})

	added := items()
	added.Columns = append(added.Columns, change.Column{Name: "tenant", TypeOID: types.Int4, TypMod: -1, AttNum: 4,
		Missing: new("7")})
	put(t, d, 30, change.Change{Op: change.Update, Relation: added, After: row("2", "b", "2", "8")})
	put(t, d, 40, change.Change{Op: change.Delete, Relation: added, Before: row("1", "-", "-", "-")})
	if got := d.tables.all[10].Current().Shared; len(got) == 0 {
		t.Fatal("no generation is shared")
	}

	erased := table.Selection{Columns: []string{"tenant"}, Keys: [][]string{{"7"}}}
	noErrors(t, eraseItems(t.Context(), d, erased, func(string) {}))
	shows(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: 10}, Historic: true}, "3|c|3") // it never had a tenant
	shows(t, d, history.Ref{OID: 10}, "2|b|2|8")
}
