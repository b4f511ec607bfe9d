package shadow

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// BenchmarkRenewal measures for how long capture waits while a table of a million rows is compared with what was read
// again, and the differences are stored: where all rows are new, none differs, and all do. The reference is a copy of
// the same rows.
func BenchmarkRenewal(b *testing.B) {
	rel := &change.Relation{OID: 11, Schema: "public", Name: "jobs", Columns: []change.Column{{Name: "id", TypeOID: types.Int4, TypMod: -1, AttNum: 1},
		{Name: "state", TypeOID: types.Text, TypMod: -1, AttNum: 2}, {Name: "text", TypeOID: types.Text, TypMod: -1, AttNum: 3}}}
	rows := make([][]change.Value, 1_000_000)
	for i := range rows {
		rows[i] = row(fmt.Sprint(i), "a", strings.Repeat(fmt.Sprintf("%016x", uint64(i)*0x9e3779b97f4a7c15), 8))
	}

	for b.Loop() {
		d, other, began := start(b, b.TempDir()), *rel, time.Now()
		other.OID++
		load(b, d, &other, 5, rows...)
		copied := time.Since(began)
		for i, c := range []struct{ name, state string }{{"new", "a"}, {"same", "a"}, {"changed", "b"}} {
			r, err := d.Renew(rel, false, true)
			for k := 0; k < len(rows) && err == nil; k++ {
				rows[k][1].Text = []byte(c.state)
				err = r.Row(rows[k])
			}
			if err != nil {
				b.Fatal(err)
			}

			at := history.LSN(10 + i)
			began = time.Now()
			if _, err := r.Commit(b.Context(), table.Filter{LSN: at, Xmin: 1, Xmax: 1}, stamp(at)); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(time.Since(began).Seconds(), "s-"+c.name)
			b.ReportMetric(float64(time.Since(began))/float64(copied), "x-copy-"+c.name)
			r.Close()
			if err := d.Seal(); err != nil {
				b.Fatal(err)
			}
		}
		d.Close()
	}
}
