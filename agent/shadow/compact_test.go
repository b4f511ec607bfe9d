package shadow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// Two shadows get the same random changes. Compactions are abandoned after any step, and some transactions are merged
// in parts.
func TestDeltasShowSameHistoryAsChangesInPlace(t *testing.T) {
	t.Parallel()
	seeds := uint64(6)
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			dbs := [2]*DB{openWithoutBackground(t, Options{Dir: t.TempDir(), Direct: 1 << 40}), openWithoutBackground(t, Options{Dir: t.TempDir()})}
			for _, d := range dbs {
				load(t, d, items(), 10, row("1", "first", "0"), row("2", "second", "0"), row("3", "third", "0"))
			}

			rnd := rand.New(rand.NewPCG(seed, 1))
			live := map[int]bool{1: true, 2: true, 3: true}
			steps := &steps{d: dbs[1]}
			defer steps.leave()

			for lsn := history.LSN(20); lsn < 60; lsn++ {
				changes := program(rnd, live)
				var first []change.Change
				if rnd.IntN(4) == 0 {
					first, changes = changes, program(rnd, live)
				}
				for _, d := range dbs {
					putPart(t, d, lsn, first)
					put(t, d, lsn, changes...)
				}

				if rnd.IntN(3) > 0 {
					compare(t, dbs, history.Ref{})
				}
				switch rnd.IntN(20) {
				case 0:
					compactItems(t, dbs[1])
				case 1:
					steps.leave()
				case 2:
					compare(t, dbs, history.Ref{AsOf: history.AsOf{LSN: history.LSN(10 + rnd.IntN(int(lsn)-9))}})
				case 3, 4:
					compare(t, dbs, history.Ref{Versions: true})
				default:
					for range 1 + rnd.IntN(2) {
						steps.take(t, 1+rnd.Int64N(8))
					}
				}
			}

			if steps.finished == 0 {
				t.Error("no compaction came to its end")
			}
			for at := history.LSN(10); at < 60; at++ {
				compare(t, dbs, history.Ref{AsOf: history.AsOf{LSN: at}})
			}
			compare(t, dbs, history.Ref{Versions: true})
		})
	}
}

// steps takes one step of a compaction after the other. Each stays open until the next one.
type steps struct {
	d        *DB
	m        *table.Compaction
	failed   error // of the open step
	begun    int
	finished int
}

func (s *steps) take(t *testing.T, rows int64) {
	t.Helper()
	if s.m != nil {
		next, err := endStep(s.d, s.m, s.failed)
		if err != nil {
			t.Fatal(err)
		}
		if s.m.Finished() {
			s.finished++
		}
		if next == 0 {
			s.leave()
		}
	}

	if s.m == nil {
		s.d.merger.lastAsked.Store(time.Now().UnixNano()) // however slow the test is
		var err error
		memory := s.d.file.memory
		if s.begun++; s.begun%2 == 0 { // it is enough for the first merges only
			s.d.file.memory = float64(s.begun * rowMemory)
		}
		s.m, err = s.d.compactor.beginCompaction(t.Context(), s.d.compactor.nextToCompact)
		s.d.file.memory = memory
		if err != nil {
			t.Fatal(err)
		}
		if s.m == nil {
			return
		}
		if err := s.m.Find(); err != nil {
			t.Fatal(err)
		}
	}
	s.failed = s.m.Step(rows)
}

func (s *steps) leave() {
	if s.m != nil {
		s.m.Close()
		s.m = nil
	}
}

// program makes a transaction of a few changes of items, by a model of the keys that live.
func program(rnd *rand.Rand, live map[int]bool) []change.Change {
	rel := items()
	var out []change.Change
	if rnd.IntN(25) == 0 {
		clear(live)
		out = append(out, change.Change{Op: change.Truncate, Relation: rel})
	}

	for range 1 + rnd.IntN(5) {
		id, to := 1+rnd.IntN(12), 1+rnd.IntN(12)
		now := row(fmt.Sprint(id), fmt.Sprint("body ", rnd.IntN(1000)), fmt.Sprint(rnd.IntN(1000)))
		switch {
		case !live[id]:
			live[id] = true
			out = append(out, change.Change{Op: change.Insert, Relation: rel, After: now})
		case rnd.IntN(3) == 0:
			live[id] = false
			out = append(out, change.Change{Op: change.Delete, Relation: rel, Before: row(fmt.Sprint(id), "-", "-")})
		case rnd.IntN(3) == 0 && !live[to]:
			live[id], live[to] = false, true
			now[0].Text = []byte(fmt.Sprint(to))
			now[1].State = change.Unchanged
			out = append(out, change.Change{Op: change.Update, Relation: rel, Before: row(fmt.Sprint(id), "-", "-"),
				After: now})
		default:
			out = append(out, change.Change{Op: change.Update, Relation: rel, After: now})
		}
	}
	return out
}

// putPart appends the first part of a transaction, if there is one, and merges it as that of a large one is.
func putPart(t *testing.T, d *DB, lsn history.LSN, changes []change.Change) {
	t.Helper()
	if changes == nil {
		return
	}
	err := d.Append(t.Context(), []change.Tx{{XID: uint32(lsn), CommitLSN: lsn, CommitTime: stamp(lsn), Changes: changes}})
	d.mu.Lock()
	defer d.mu.Unlock()
	if err = errors.Join(err, d.pending.merge(lsn, nil)); err != nil {
		t.Fatal(err)
	}
}

// execLocked runs statements on the writer connection, which the background also uses.
func execLocked(d *DB, sqls ...string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.file.w.ExecAlone(strings.Join(sqls, "; "))
}

func compactItems(t testing.TB, d *DB) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.tx.run(func() error { return d.tables.all[items().OID].Writer(d.file.w).Compact() }); err != nil {
		t.Fatal(err)
	}
}

func compare(t *testing.T, dbs [2]*DB, at history.Ref) {
	t.Helper()
	at.OID = items().OID
	var got [2]string
	for i, d := range dbs {
		got[i] = ask(t, d, "SELECT * FROM ("+source(t, d, at)+") ORDER BY ALL")
	}
	if got[0] != got[1] {
		t.Fatalf("at %v the tables differ: in place\n%s\naside\n%s", at, got[0], got[1])
	}
}

// compactAlong merges what is pending and takes a step of a compaction.
func compactAlong(ctx context.Context, d *DB, onStep func(string)) error {
	if _, err := d.Source(ctx, history.Ref{OID: numbers.OID}); err != nil {
		return err
	}
	return compactOnce(ctx, d, onStep)
}

// compactOnce takes all steps of a compaction, if one is due.
func compactOnce(ctx context.Context, d *DB, onStep func(string)) error {
	m, err := d.compactor.beginCompaction(ctx, d.compactor.nextToCompact)
	if m == nil || err != nil {
		return err
	}
	defer m.Close()
	if err := m.Find(); err != nil {
		return err
	}
	for rows := int64(1); rows > 0; {
		if rows, err = endStep(d, m, m.Step(1)); err != nil {
			return err
		}
		onStep("compact")
	}
	return nil
}

func TestKillDuringCompactionKeepsHistory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for step := range 5 {
		killed(t, dir, fmt.Sprint("compact:", 5+step))
		if step == 2 {
			if err := os.Remove(filepath.Join(dir, fileName)); err != nil {
				t.Fatal(err)
			}
			_ = os.Remove(filepath.Join(dir, fileName+".wal"))
		}
		d, err := Open(t.Context(), Options{Dir: dir, MemoryLimit: "500MB", Threads: 1, Direct: -1})
		if err != nil {
			t.Fatal(err)
		}

		last := int(d.journal.stored.Commit)
		for at := 10; at <= last; at += 10 {
			want := fmt.Sprintf("%d|%d", at/10, -at)
			if at == 10 {
				want = "1|-10"
			}
			sql := source(t, d, history.Ref{OID: numbers.OID, AsOf: history.AsOf{LSN: history.LSN(at)}})
			if got := ask(t, d, "SELECT count(*), min(v) FROM ("+sql+")"); got != want {
				t.Errorf("killed after step %d: at %d of %d the table has %s, want %s", step, at, last, got, want)
			}
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// endStep ends a step of a compaction.
func endStep(d *DB, m *table.Compaction, failed error) (next int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.compactor.endStep(m, 1, failed)
}

func TestSmallDeltasAreCompactedOnlyWhenRead(t *testing.T) {
	t.Parallel()
	d := openWithoutBackground(t, Options{Dir: t.TempDir()})
	load(t, d, items(), 10, row("1", "first", "0"))
	load(t, d, &numbers, 10)
	put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("1", "second", "0")})
	if err := d.merger.mergeInTurn(); err != nil {
		t.Fatal(err)
	}
	for _, read := range []uint32{numbers.OID, items().OID} {
		source(t, d, history.Ref{OID: read})
		d.merger.lastAsked.Store(time.Now().Add(time.Hour).UnixNano()) // however slow the test is
		if due, err := d.compactor.nextToCompact(); err != nil || (due != nil) != (read == items().OID) {
			t.Errorf("after table %d was read, %v is due: %v; want a table only if it has deltas and was read",
				read, due, err)
		}
	}
}

// openWithoutBackground opens a shadow in which nothing happens by itself. Every table is large, unless Direct is set.
func openWithoutBackground(t *testing.T, o Options) *DB {
	t.Helper()
	o.MemoryLimit, o.Threads, o.Direct = "256MB", 1, cmp.Or(o.Direct, -1)
	d, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.shut)
	d.stop()
	d.workers.Wait()
	return d
}

// A DuckDB checkpoint would renumber the rows.
func TestOpenCompactionStepBlocksCheckpointAndRespectsExpiry(t *testing.T) {
	t.Parallel()
	d := openWithoutBackground(t, Options{Dir: t.TempDir(), Keep: Limit{Age: 20 * time.Second}})
	load(t, d, items(), 1, row("1", "gone", "1"), row("2", "b", "2"), row("3", "c", "3"))
	put(t, d, 10, change.Change{Op: change.Delete, Relation: items(), Before: row("1", "-", "-")})
	put(t, d, 50, change.Change{Op: change.Delete, Relation: items(), Before: row("2", "-", "-")})
	source(t, d, history.Ref{OID: items().OID})
	steps := &steps{d: d}
	defer steps.leave()
	steps.take(t, 10)
	if err := execLocked(d, "CHECKPOINT"); !duckdb.Is(err, duckdb.Transaction) {
		t.Errorf("a checkpoint within a step gives %v, want a Transaction error", err)
	}
	if err := d.Expire(t.Context(), stamp(65)); err != nil {
		t.Fatal(err)
	}
	for steps.finished == 0 {
		steps.take(t, 10)
	}
	if got := ask(t, d, "SELECT string_agg(c1, ' ') FROM h10_1"); got != "b" {
		t.Errorf("the history has %s, want b", got)
	}
}

func TestDeltasOfFormat5AreContinued(t *testing.T) {
	t.Parallel()
	for _, compacted := range []bool{false, true} {
		dir := t.TempDir()
		d, err := Open(t.Context(), Options{Dir: dir, Direct: -1})
		if err != nil {
			t.Fatal(err)
		}
		load(t, d, items(), 10, row("1", "first", "0"), row("2", "first", "0"))
		put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("1", "second", "0")},
			change.Change{Op: change.Update, Relation: items(), After: row("2", "second", "0")})
		d.mu.Lock()
		err = d.merger.transactMerged(func() (err error) {
			items, rows := d.tables.all[items().OID], "FROM b10_1 ANTI JOIN e10_1 USING (c0) UNION ALL FROM n10_1"
			items.Merges, items.Changed = 0, true
			if compacted {
				rows, err = "FROM b10_1", items.Writer(d.file.w).Compact()
			}
			return errors.Join(err, d.file.w.ExecAll("ALTER TABLE n10_1 DROP m", "ALTER TABLE e10_1 DROP m",
				"CREATE OR REPLACE VIEW v10_1 AS "+rows))
		})
		d.mu.Unlock()

		if err := errors.Join(err, d.Close()); err != nil {
			t.Fatal(err)
		}
		d = openWithoutBackground(t, Options{Dir: dir})
		put(t, d, 30, change.Change{Op: change.Update, Relation: items(), After: row("1", "third", "0")})
		if got := ask(t, d, "FROM ("+source(t, d, history.Ref{OID: items().OID})+") ORDER BY 1"); got != "1|third|0\n2|second|0" {
			t.Errorf("compacted %t, the table has\n%s\nwant\n%q", compacted, got, "1|third|0\n2|second|0")
		}
	}
}

func TestInterruptedCopyOfFormat5IsFinished(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := openWithoutBackground(t, Options{Dir: dir})
	load(t, d, items(), 10, row("1", "first", "0"))
	put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("1", "second", "0")})
	l, err := d.Load(t.Context(), items(), 25, stamp(25), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(addPart(l, row("1", "second", "0")),
		execLocked(d, "CREATE TABLE n10_2 AS FROM b10_2 LIMIT 0", "CREATE TABLE e10_2 AS SELECT c0, hi FROM h10_2")); err != nil {
		t.Fatal(err)
	}

	d.shut()
	d = openWithoutBackground(t, Options{Dir: dir})
	if l, err = d.Unfinished(items().OID); err != nil || l == nil {
		t.Fatalf("Unfinished() = %v, %v; want the interrupted copy", l, err)
	}
	if err := l.Commit(); err != nil {
		t.Fatal(err)
	}
	put(t, d, 30, change.Change{Op: change.Update, Relation: items(), After: row("1", "third", "0")})
	if got := ask(t, d, source(t, d, history.Ref{OID: items().OID})); got != "1|third|0" {
		t.Errorf("the table has %s, want 1|third|0", got)
	}
}

// Adding a column merges the transaction's earlier changes.
func TestTransactionWithMigrationIsSeenWhole(t *testing.T) {
	t.Parallel()
	wider := numbers
	wider.Columns = append(slices.Clone(numbers.Columns), change.Column{Name: "x", TypeOID: types.Int8, TypMod: -1, AttNum: 3})
	update := func(id, body string) change.Change {
		return change.Change{Op: change.Update, Relation: items(), After: row(id, body, "0")}
	}
	for _, rollback := range []bool{false, true} {
		d := openWithoutBackground(t, Options{Dir: t.TempDir()})
		load(t, d, items(), 10, row("1", "old", "0"), row("2", "old", "0"))
		load(t, d, &numbers, 10)
		rows := "FROM (" + source(t, d, history.Ref{OID: items().OID}) + ") ORDER BY ALL"
		put(t, d, 20, update("1", "first"), change.Change{Op: change.Insert, Relation: &wider, After: row("1", "1", "1")},
			update("1", "new"), update("2", "new"))
		if rollback {
			rollBack(d)
		}
		steps := &steps{d: d}
		for steps.finished == 0 {
			steps.take(t, 10)
			if got := ask(t, d, rows); got != "1|new|0\n2|new|0" {
				t.Fatalf("with a rollback %t, the table has\n%s\nwant\n%q", rollback, got, "1|new|0\n2|new|0")
			}
		}
		steps.leave()
	}
}

// rollBack has a transaction of the writer's fail.
func rollBack(d *DB) {
	d.mu.Lock()
	defer d.mu.Unlock()
	_ = d.tx.run(func() error { return errors.New("on purpose") })
}

func TestRollbackEndsOpenCompactionStep(t *testing.T) {
	t.Parallel()
	d := openWithoutBackground(t, Options{Dir: t.TempDir()})
	load(t, d, items(), 10, row("1", "old", "0"))
	put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("1", "new", "0")})
	source(t, d, history.Ref{OID: items().OID})
	steps := &steps{d: d}
	defer steps.leave()
	steps.take(t, 10)
	rollBack(d)
	put(t, d, 30, change.Change{Op: change.Truncate, Relation: items()})
	if got := ask(t, d, source(t, d, history.Ref{OID: items().OID})); got != "" {
		t.Errorf("the table has %s, want none", got)
	}
}

func TestKeyCanChangeAfterEmptyMerge(t *testing.T) {
	t.Parallel()
	d := openWithoutBackground(t, Options{Dir: t.TempDir()})
	load(t, d, items(), 10, row("1", "stays", "7"))
	put(t, d, 20, change.Change{Op: change.Insert, Relation: items(), After: row("2", "goes", "8")},
		change.Change{Op: change.Delete, Relation: items(), Before: row("2", "-", "-")})
	source(t, d, history.Ref{OID: items().OID})
	rel := items()
	rel.Columns[0].Key, rel.Columns[2].Key = false, true
	if err := d.Reshape(t.Context(), rel, &table.Filter{LSN: 30, Xmin: 30, Xmax: 30},
		table.Mark{LSN: 30, Time: stamp(30)}); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, d, source(t, d, history.Ref{OID: items().OID})); got != "1|stays|7" {
		t.Errorf("the table has %s, want 1|stays|7", got)
	}
}

func TestCompactionIsSplitToFitMemory(t *testing.T) {
	t.Parallel()
	d := openWithoutBackground(t, Options{Dir: t.TempDir()})
	ref := history.Ref{OID: 10}
	load(t, d, items(), 1, row("1", "a", "0"), row("2", "b", "0"))
	for lsn := history.LSN(10); lsn < 16; lsn++ {
		put(t, d, lsn, change.Change{Op: change.Update, Relation: items(), After: row("1", "a", fmt.Sprint(uint64(lsn)))})
		source(t, d, ref)
	}
	d.file.memory = 4 * rowMemory // two merges, each of an ended row and a newer one
	for _, left := range []int64{8, 4, 0} {
		d.compactor.took = 0
		if err := compactOnce(t.Context(), d, func(string) {}); err != nil || d.tables.all[10].Delta != left {
			t.Fatalf("%d rows wait, want %d: %v", d.tables.all[10].Delta, left, err)
		}
		shows(t, d, ref, "1|a|15", "2|b|0")
		shows(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: 12}}, "1|a|12", "2|b|0")
	}
}
