package shadow

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// deployments lists column changes that PostgreSQL makes without a rewrite. They leave the columns of accounts in place.
var deployments = []func(rel *change.Relation, added change.Column){
	func(rel *change.Relation, added change.Column) { rel.Columns = append(rel.Columns, added) },
	func(rel *change.Relation, _ change.Column) { rel.Columns[len(rel.Columns)-1].TypeOID = types.Text },
	func(rel *change.Relation, added change.Column) {
		added.TypeOID, added.TypMod, added.Missing = types.Numeric, numericTypMod(10), new("1.50")
		rel.Columns = append(rel.Columns, added)
	},
	func(rel *change.Relation, _ change.Column) {
		rel.Columns[len(rel.Columns)-1].TypMod = numericTypMod(20)
	},
	func(rel *change.Relation, _ change.Column) { rel.Columns = slices.Delete(rel.Columns, 4, 5) },
}

// BenchmarkColumnChanges makes twenty column changes, each after 20,000 updates. It compares the slowest one with
// one copy of the rows, and reports how much slower they all make a scan and a lookup.
func BenchmarkColumnChanges(b *testing.B) {
	for _, rows := range []int{1_500_000, 15_000_000} {
		b.Run(fmt.Sprint(rows, " rows"), func(b *testing.B) {
			d, u := accounts(b, rows, 1, 1)
			defer d.Close()
			d.tables.all[10].Trace = &change.Trace{File: 1, Width: 4}
			read := func() (scan, lookup time.Duration) {
				compactItems(b, d)
				return fastest(b, d, "SELECT max(strlen(filler)) FROM (%s)"), fastest(b, d, "FROM (%s) WHERE id = 777")
			}
			scanBefore, lookupBefore := read()

			var times []time.Duration
			for i := range 20 {
				u.update(b, d, 20_000)
				source(b, d, history.Ref{OID: 10})
				rel := *u.rel
				rel.Columns, rel.Trace = slices.Clone(rel.Columns), &change.Trace{File: 1, Width: int16(5 + i)}
				added := change.Column{Name: fmt.Sprint("added", i), TypeOID: types.Varchar, TypMod: 14, AttNum: rel.Trace.Width}
				deployments[i%len(deployments)](&rel, added)
				u.rel = &rel

				began, seen := time.Now(), &table.Filter{LSN: u.lsn, Xmin: uint32(u.lsn + 1), Xmax: uint32(u.lsn + 1)}
				noErrors(b, d.Reshape(b.Context(), &rel, seen, table.Mark{LSN: u.lsn + 50, Time: time.Now()}))
				times = append(times, time.Since(began))
			}

			slices.Sort(times)
			slowest := times[len(times)-1]
			scan, lookup := read()
			began := time.Now()
			noErrors(b, execLocked(d, "CREATE TABLE copied_rows AS FROM b10_1"))
			b.ReportMetric(float64(slowest)/float64(time.Since(began)), "slowest/copy")
			b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
			b.ReportMetric(times[len(times)/2].Seconds()*1000, "median-ms")
			b.ReportMetric(float64(scan)/float64(scanBefore), "scan-after/before")
			b.ReportMetric(lookupBefore.Seconds()*1000, "lookup-before-ms")
			b.ReportMetric(lookup.Seconds()*1000, "lookup-after-ms")
		})
	}
}

// fastest returns the shortest time of several runs of a query on the table accounts.
func fastest(b *testing.B, d *DB, format string) time.Duration {
	best := time.Hour
	for range 10 {
		began := time.Now()
		ask(b, d, fmt.Sprintf(format, source(b, d, history.Ref{OID: 10})))
		best = min(best, time.Since(began))
	}
	return best
}
