package shadow

import (
	"log/slog"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

//suite:core
func TestOpenTransactionIsInvisible(t *testing.T) {
	t.Parallel()
	wider := items()
	wider.Columns = append(wider.Columns, change.Column{Name: "more", TypeOID: 25, TypMod: -1, AttNum: 4})
	inserted := []change.Change{{Op: change.Insert, Relation: items(), After: row("9", "new", "9")}}
	for name, changes := range map[string][]change.Change{
		"truncate": append([]change.Change{{Op: change.Truncate, Relation: items()}}, inserted...),
		"alter":    {{Op: change.Insert, Relation: wider, After: row("9", "new", "9", "more")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, err := Open(t.Context(), Options{Dir: t.TempDir(), MemoryLimit: "256MB", Threads: 1, Direct: -1,
				Log: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close()

			load(t, d, items(), 10, row("1", "one", "1"), row("2", "two", "2"))
			put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("1", "uno", "1")},
				change.Change{Op: change.Delete, Relation: items(), Before: row("2", "-", "-")})
			look := func(when string) {
				t.Helper()
				for at, want := range map[history.LSN]string{0: "1|uno|1", 10: "1|one|1\n2|two|2", 20: "1|uno|1"} {
					sql := source(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: at}, Historic: at > 0})
					if got := ask(t, d, "FROM ("+sql+") ORDER BY id"); got != want {
						t.Errorf("%s, as of %d: %q, want %q", when, at, got, want)
					}
				}
				if all := d.Readable(); len(all) != 1 || len(all[0].Columns) != 3 {
					t.Errorf("%s, the tables are %+v; want one with 3 columns", when, all)
				}
			}

			look("before")
			tx := change.Tx{XID: 30, CommitLSN: 30, EndLSN: 31, CommitTime: stamp(30), Changes: changes}
			if err := d.Append(t.Context(), []change.Tx{tx}); err != nil {
				t.Fatal(err)
			}
			look("while it is open")
			d.Abort()
			look("after it was given up")
		})
	}
}
