package shadow

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// scattered is a stride at which the keys of a table lie in no order, and all occur.
const scattered = 7_368_787

// BenchmarkTableSize measures what a change costs on tables of growing size: random updates, stored and merged in full
// batches, as many as it takes to compact the largest table more than once; and the time that a reader waits while a
// hundred of them come every 10 ms, most of the time and at worst, while the table is compacted. The costs of the
// smallest table are the reference of the ratios. The rows of a scattered table are not stored in the order of their
// keys.
func BenchmarkTableSize(b *testing.B) {
	const seed, batch, batches = 1, 100_000, 20
	var change1, wait1 time.Duration
	for _, size := range []struct {
		name         string
		rows, stride int
	}{{"1M", 1e6, 1}, {"10M", 1e7, 1}, {"10M-scattered", 1e7, scattered}, {"50M", 5e7, 1}, {"50M-scattered", 5e7, scattered},
		{"100M", 1e8, 1}} {
		b.Run(size.name, func(b *testing.B) {
			for rows := size.rows; b.Loop(); {
				d, u := accounts(b, rows, size.stride, seed)
				began := time.Now()
				for range batches {
					u.update(b, d, batch)
					source(b, d, history.Ref{OID: u.rel.OID})
				}

				each := time.Since(began) / (batch * batches)
				began = time.Now()
				waits := u.waits(b, d)
				b.ReportMetric(time.Since(began).Seconds(), "s/compaction")
				wait := waits[len(waits)/2]
				u.finish(b, d)
				if rows == 1_000_000 {
					change1, wait1 = each, wait
				}

				b.ReportMetric(float64(each.Nanoseconds())/1e3, "us/change")
				b.ReportMetric(float64(wait.Microseconds())/1e3, "ms/read-after-100-p50")
				b.ReportMetric(float64(waits[len(waits)*99/100].Microseconds())/1e3, "ms/read-after-100-p99")
				b.ReportMetric(float64(waits[len(waits)-1].Microseconds())/1e3, "ms/read-after-100-max")
				if change1 > 0 {
					b.ReportMetric(float64(each)/float64(change1), "x-change-at-1M")
					b.ReportMetric(float64(wait)/float64(wait1), "x-read-at-1M")
				}
			}
		})
	}
}

// BenchmarkWholeUpdate measures what a change costs in one transaction that updates all rows of a table whose keys lie
// in no order, against that in the smallest one.
func BenchmarkWholeUpdate(b *testing.B) {
	const part = 10_000
	var smallest time.Duration
	for _, rows := range []int{1e6, 1e7} {
		b.Run(fmt.Sprintf("%dM", rows/1e6), func(b *testing.B) {
			for b.Loop() {
				d, u := accounts(b, rows, scattered, 1)
				began := time.Now()
				for first := 0; first < rows; first += part {
					tx := change.Tx{XID: 5, CommitLSN: 500, EndLSN: 501, CommitTime: stamp(500), Last: first+part == rows}
					for i := first; i < first+part; i++ {
						tx.Changes = append(tx.Changes, change.Change{Op: change.Update, Relation: u.rel, Seq: int64(i),
							After: row(fmt.Sprint(i*scattered%rows), "1", "a customer", "2026-02-01 00:00:00+00")})
					}
					if err := d.Append(b.Context(), []change.Tx{tx}); err != nil {
						b.Fatal(err)
					}
				}

				each := time.Since(began) / time.Duration(rows)
				smallest = cmp.Or(smallest, each)
				b.ReportMetric(float64(each.Nanoseconds())/1e3, "us/change")
				b.ReportMetric(float64(each)/float64(smallest), "x-change-at-1M")
				u.sum = rows
				u.finish(b, d)
			}
		})
	}
}

// finish checks that the table has all its rows and the sum of their balances, and closes the shadow.
func (u *updates) finish(b *testing.B, d *DB) {
	b.Helper()
	got := ask(b, d, "SELECT count(*), sum(balance) FROM ("+source(b, d, history.Ref{OID: u.rel.OID})+")")
	if want := fmt.Sprintf("%d|%d", u.rows, u.sum); got != want {
		b.Fatalf("the table is %s, want %s", got, want)
	}
	if err := d.Close(); err != nil {
		b.Fatal(err)
	}
}

// waits reads the table again and again while it changes, until a compaction has ended, and gives the times that this
// took in their order.
func (u *updates) waits(b *testing.B, d *DB) (all []time.Duration) {
	b.Helper()
	d.mu.Lock()
	before := d.compactor.compactedAt
	d.compactor.took = 0 // as after a start: it is due at once
	d.mu.Unlock()

	var done atomic.Bool
	var reader sync.WaitGroup
	reader.Go(func() {
		defer done.Store(true)
		for compacted := false; !compacted || len(all) < 200; {
			<-time.After(10 * time.Millisecond)
			began := time.Now()
			source(b, d, history.Ref{OID: u.rel.OID})
			all = append(all, time.Since(began))
			d.mu.Read()
			compacted = d.compactor.compactedAt.After(before)
			d.mu.Unlock()
		}
	})

	for !done.Load() {
		u.update(b, d, 100)
		<-time.After(10 * time.Millisecond)
	}
	reader.Wait()
	slices.Sort(all)
	return all
}

// updates makes random updates of a table of accounts and knows the sum that they come to.
type updates struct {
	rel  *change.Relation
	rows int
	rnd  *rand.Rand
	lsn  history.LSN
	sum  int
	got  map[int]int
}

// accounts opens a shadow with a loaded table of this many rows, whose balances are zero. The keys of rows that follow
// each other are stride apart.
func accounts(b *testing.B, rows, stride int, seed uint64) (*DB, *updates) {
	b.Helper()
	d := start(b, b.TempDir())
	rel := &change.Relation{OID: 10, Schema: "public", Name: "accounts", Identity: change.IdentityDefault,
		Columns: []change.Column{
			{Name: "id", TypeOID: types.Int8, TypMod: -1, Key: true, AttNum: 1},
			{Name: "balance", TypeOID: types.Int8, TypMod: -1, AttNum: 2},
			{Name: "filler", TypeOID: types.Text, TypMod: -1, AttNum: 3},
			{Name: "at", TypeOID: types.TimestampTZ, TypMod: -1, AttNum: 4},
		}}
	load(b, d, rel, 1)
	d.mu.Lock()
	defer d.mu.Unlock()
	sql := "INSERT INTO %s SELECT i * %d %% %d, 0, 'account of customer ' || hash(i), TIMESTAMPTZ '2026-01-01' + to_seconds(i), " +
		"1 FROM range(%[3]d) t(i)"
	if err := d.file.w.Exec(fmt.Sprintf(sql, d.tables.all[10].Stored().Base, stride, rows)); err != nil {
		b.Fatal(err)
	}
	if err := d.file.w.ExecAlone("CHECKPOINT"); err != nil {
		b.Fatal(err)
	}
	return d, &updates{rel: rel, rows: rows, rnd: rand.New(rand.NewPCG(seed, 0)), lsn: 10, got: map[int]int{}}
}

// update stores n changes in transactions of ten.
func (u *updates) update(b *testing.B, d *DB, n int) {
	b.Helper()
	var txs []change.Tx
	for range n / 10 {
		u.lsn += 100
		tx := change.Tx{XID: uint32(u.lsn), CommitLSN: u.lsn, EndLSN: u.lsn + 1,
			CommitTime: time.Date(2026, 1, 1, 0, 0, 0, int(u.lsn)*1000, time.UTC), Last: true}
		for i := range 10 {
			id, v := u.rnd.IntN(u.rows), u.rnd.IntN(1000)
			u.sum += v - u.got[id]
			u.got[id] = v
			after := row(fmt.Sprint(id), fmt.Sprint(v), fmt.Sprintf("account of customer %d", id), "2026-02-01 00:00:00+00")
			after = append(after, make([]change.Value, len(u.rel.Columns)-len(after))...) // added columns are NULL
			tx.Changes = append(tx.Changes, change.Change{Op: change.Update, Relation: u.rel, Seq: int64(i), After: after})
		}
		txs = append(txs, tx)
	}
	if err := d.Append(b.Context(), txs); err != nil {
		b.Fatal(err)
	}
}
