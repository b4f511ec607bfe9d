package shadow

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// BenchmarkReaderWaits measures how long a reader of one row waits while changes come at a steady rate, as pgbench makes
// them: three updates of a table of a million rows and an insert in each transaction, a batch of them every 50 ms.
func BenchmarkReaderWaits(b *testing.B) {
	const rate, every, lasting = 20_000, 50 * time.Millisecond, 40 * time.Second
	for b.Loop() {
		d, u := accounts(b, 1_000_000, 1, 1)
		added := &change.Relation{OID: 11, Schema: "public", Name: "history", Identity: change.IdentityNothing,
			Columns: []change.Column{{Name: "id", TypeOID: types.Int8, TypMod: -1, AttNum: 1},
				{Name: "delta", TypeOID: types.Int8, TypMod: -1, AttNum: 2},
				{Name: "filler", TypeOID: types.Text, TypMod: -1, AttNum: 3}}}
		load(b, d, added, 2)
		began, stop, written := time.Now(), make(chan bool), make(chan int)
		go func() {
			lsn, n, filler := history.LSN(1000), 0, strings.Repeat(" ", 22)
			rnd := rand.New(rand.NewPCG(2, 0))
			for {
				select {
				case <-stop:
					written <- n
					return
				case <-time.After(every):
				}

				txs := make([]change.Tx, (int(time.Since(began).Seconds()*rate)-n)/4) // also what came while it waited
				for i := range txs {
					lsn += 100
					tx := change.Tx{XID: uint32(lsn), CommitLSN: lsn, EndLSN: lsn + 1, CommitTime: stamp(lsn), Last: true}
					for k := range 3 {
						id := rnd.IntN(u.rows)
						tx.Changes = append(tx.Changes, change.Change{Op: change.Update, Relation: u.rel, Seq: int64(k),
							After: row(strconv.Itoa(id), strconv.Itoa(n), fmt.Sprintf("account of customer %d", id),
								"2026-02-01 00:00:00+00")})
					}
					tx.Changes = append(tx.Changes, change.Change{Op: change.Insert, Relation: added, Seq: 3,
						After: row("1", "17", filler)})
					txs[i] = tx
					n += 4
				}
				if err := d.Append(b.Context(), txs); err != nil {
					b.Error(err)
				}
			}
		}()

		var waits []time.Duration
		rnd := rand.New(rand.NewPCG(3, 0))
		for time.Since(began) < lasting {
			<-time.After(time.Duration(rnd.IntN(40)) * time.Millisecond)
			asked := time.Now()
			ask(b, d, fmt.Sprintf("SELECT * FROM (%s) WHERE id = %d", source(b, d, history.Ref{OID: u.rel.OID}),
				rnd.IntN(u.rows)))
			waits = append(waits, time.Since(asked))
		}

		close(stop)
		n := <-written
		took := time.Since(began)
		if err := d.Close(); err != nil {
			b.Fatal(err)
		}
		slices.Sort(waits)
		for name, of := range map[string]int{"p50-ms": 500, "p99-ms": 990, "p999-ms": 999, "max-ms": 1000} {
			b.ReportMetric(float64(waits[(len(waits)-1)*of/1000].Microseconds())/1e3, name)
		}
		b.ReportMetric(float64(n)/took.Seconds(), "changes/s")
	}
}
