package shadow

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"foreshadow/agent/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// TestAside makes the same random changes in a shadow that changes its tables in place and in one that keeps newer
// rows beside them, and compares the table as it is and at every earlier position. The latter's compactions are in
// midst of it most of the time, are left after any step and follow each other.
func TestAside(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			var dbs [2]*DB
			for i := range dbs {
				d, err := Open(Options{Dir: t.TempDir(), MemoryLimit: "256MB", Threads: 1,
					Direct: []int64{1 << 40, -1}[i], Log: slog.New(slog.DiscardHandler)})
				if err != nil {
					t.Fatal(err)
				}
				defer d.Close()
				d.stop() // nothing is merged by itself
				d.parts.Wait()
				load(t, d, items(), 10, row("1", "first", "0"), row("2", "second", "0"), row("3", "third", "0"))
				dbs[i] = d
			}
			rnd := rand.New(rand.NewPCG(seed, 1))
			live := map[int]bool{1: true, 2: true, 3: true}
			steps := &steps{d: dbs[1]}
			defer steps.leave()
			for lsn := history.LSN(20); lsn < 60; lsn++ {
				changes := program(rnd, live)
				for _, d := range dbs {
					put(t, d, lsn, changes...)
				}
				if rnd.IntN(3) == 0 {
					mergeBoth(t, dbs[:])
				}
				switch rnd.IntN(20) {
				case 0:
					compactItems(t, dbs[1])
				case 1:
					steps.leave()
				case 2:
					compare(t, dbs, history.AsOf{LSN: history.LSN(10 + rnd.IntN(int(lsn)-9))})
				default:
					steps.take(t, 1+rnd.Int64N(3))
				}
			}
			if steps.finished == 0 {
				t.Error("no compaction came to its end")
			}
			for at := history.LSN(10); at < 60; at++ {
				compare(t, dbs, history.AsOf{LSN: at})
			}
			compare(t, dbs, history.AsOf{})
		})
	}
}

// steps takes one step of a compaction after the other.
type steps struct {
	d        *DB
	m        *table.Compaction
	finished int
}

func (s *steps) take(t *testing.T, rows int64) {
	t.Helper()
	if s.m == nil {
		m, err := s.d.beginCompaction()
		if err != nil {
			t.Fatal(err)
		}
		if m == nil {
			return
		}
		s.m = m
		if err := m.Find(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	next, err := stepAlone(s.d, s.m, rows)
	if err != nil {
		t.Fatal(err)
	}
	if next == 0 {
		s.finished++
		s.leave()
	}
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

func mergeBoth(t *testing.T, dbs []*DB) {
	t.Helper()
	for _, d := range dbs {
		source(t, d, history.Ref{OID: items().OID})
	}
}

func compactItems(t *testing.T, d *DB) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.transact(func() error { return d.tables[items().OID].Writer(d.w).Compact() }); err != nil {
		t.Fatal(err)
	}
}

func compare(t *testing.T, dbs [2]*DB, at history.AsOf) {
	t.Helper()
	var got [2]string
	for i, d := range dbs {
		got[i] = ask(t, d, "SELECT * FROM ("+source(t, d, history.Ref{OID: items().OID, AsOf: at})+") ORDER BY 1, 2, 3")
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
	m, err := d.beginCompaction()
	if m == nil || err != nil {
		return err
	}
	defer m.Close()
	if err := m.Find(ctx); err != nil {
		return err
	}
	for rows := int64(1); rows > 0; {
		if rows, err = stepAlone(d, m, 1); err != nil {
			return err
		}
		onStep("compact")
	}
	return nil
}

// TestKilledWhileCompacting kills a process after each of the first steps of compactions, again and again in the same
// place, and holds that the table is the same as without one: now, at every position before, and when it is rebuilt.
func TestKilledWhileCompacting(t *testing.T) {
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
		d, err := Open(Options{Dir: dir, MemoryLimit: "500MB", Threads: 1, Direct: -1})
		if err != nil {
			t.Fatal(err)
		}
		last := int(d.stored.Commit)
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

// stepAlone takes a step of a compaction.
func stepAlone(d *DB, m *table.Compaction, rows int64) (next int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stepCompaction(m, rows, 0)
}

// TestCompactsWhatIsRead holds that a table with few changes beside it is compacted once statements read it, and not because they
// read another one.
func TestCompactsWhatIsRead(t *testing.T) {
	t.Parallel()
	d, err := Open(Options{Dir: t.TempDir(), MemoryLimit: "256MB", Threads: 1, Direct: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	d.stop() // nothing is compacted by itself
	d.parts.Wait()
	load(t, d, items(), 10, row("1", "first", "0"))
	load(t, d, &numbers, 10)
	put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("1", "second", "0")})
	if err := d.mergeInTurn(); err != nil {
		t.Fatal(err)
	}
	for _, read := range []uint32{numbers.OID, items().OID} {
		source(t, d, history.Ref{OID: read})
		d.lastAsked.Store(time.Now().Add(time.Hour).UnixNano()) // however slow the test is
		if due, err := d.due(); err != nil || (due != nil) != (read == items().OID) {
			t.Errorf("after table %d was read, %v is due: %v", read, due, err)
		}
	}
}
