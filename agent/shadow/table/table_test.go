package table

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

func row(texts ...string) []change.Value {
	out := make([]change.Value, len(texts))
	for i, s := range texts {
		out[i] = change.Value{State: change.Set, Text: []byte(s)}
	}
	return out
}

func TestMergeAndCompactionKeepEveryVersion(t *testing.T) {
	t.Parallel()
	for name, direct := range map[string]int64{"in place": 100, "beside": -1} {
		db, err := duckdb.Open(filepath.Join(t.TempDir(), "test.duckdb"), map[string]string{"threads": "1"})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()

		c, err := db.Connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()

		shapes := Shapes{{OID: 5, Schema: "public", Name: "t", Identity: change.IdentityDefault,
			Columns: []change.Column{
				{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1},
				{Name: "a", TypeOID: types.Text, TypMod: -1, AttNum: 2}}}}
		tbl := NewTable(5, &shapes)
		g := tbl.NextGen(&shapes[0])
		g.Version = 1
		if err := c.ExecAll(append(g.Create(5),
			"INSERT INTO b5_1 VALUES (1, 'x', 10), (2, 'y', 10)")...); err != nil {
			t.Fatal(err)
		}

		w := tbl.Writer(c)
		if _, err := w.Adopt(g, nil, Mark{}, Mark{LSN: 10}); err != nil {
			t.Fatal(err)
		}
		p := &Pending{Shape: tbl.Shape()}
		p.Add(Entry{N: 1, LSN: 20, Op: change.Update, After: PackRow(nil, row("2", "z"))})
		p.Add(Entry{N: 2, LSN: 30, Op: change.Delete, Before: PackRow(nil, row("1", ""))})
		p.Add(Entry{N: 3, LSN: 30, Op: change.Insert, After: PackRow(nil, row("3", "w"))})
		if err := w.Merge(p, direct, false); err != nil {
			t.Fatal(err)
		}

		check := func(when string) {
			t.Helper()
			log := Log{Read: c.Rows, Commit: 30, End: func() history.LSN { return 30 }}
			for at, want := range map[history.LSN]string{0: "[2 z] [3 w]", 10: "[1 x] [2 y]", 20: "[1 x] [2 z]",
				30: "[2 z] [3 w]"} {
				r, err := tbl.History(log).Rows(history.Ref{AsOf: history.AsOf{LSN: at}})
				if err != nil {
					t.Fatal(err)
				}
				rows, err := c.Rows("FROM (" + r.SQL + ") ORDER BY id")
				if got := strings.Trim(fmt.Sprint(rows), "[]"); err != nil || "["+got+"]" != want {
					t.Errorf("%s, %s, as of %d: [%s], want %s; error: %v", name, when, at, got, want, err)
				}
			}
		}

		check("merged")
		if beside := tbl.Delta > 0; beside != (direct < 0) {
			t.Errorf("%s: %d changes wait to be compacted", name, tbl.Delta)
		}
		if err := w.Compact(); err != nil {
			t.Fatal(err)
		}
		check("compacted")
	}
}
