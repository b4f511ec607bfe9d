package shadow

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

func TestSmallTablesLoadedTogetherSurviveRebuild(t *testing.T) {
	t.Parallel()
	o := Options{Dir: t.TempDir(), MemoryLimit: "400MB", Threads: 1, Seal: time.Hour, Log: slog.New(slog.DiscardHandler)}
	d, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close() }()

	first, second, empty := items(), items(), items()
	second.OID, second.Name, empty.OID, empty.Name = 11, "prices", 12, "empty"
	second.Columns[2].TypeOID, second.Columns[2].TypMod = types.Numeric, 10<<16+2+4
	load(t, d, first, 5, row("1", "older", "1"))
	small := func(rel *change.Relation, rows ...[]change.Value) *Small {
		s := d.Small(rel)
		for _, r := range rows {
			if err := s.Row(r); err != nil {
				t.Fatal(err)
			}
		}
		return s
	}

	if err := d.LoadSmall([]*Small{small(first, row("1", "one", "1"), row("2", "~", "~")), small(second, row("7", "a\xff", "NaN"), row("8", "", "1.50")),
		small(empty)}, 10, stamp(10), nil); err != nil {
		t.Fatal(err)
	}
	put(t, d, 20, change.Change{Op: change.Insert, Relation: empty, After: row("3", "three", "3")},
		change.Change{Op: change.Delete, Relation: second, Before: row("8", "-", "-")})
	check := func() {
		t.Helper()
		shows(t, d, history.Ref{OID: 10}, "1|one|1", "2|~|~")
		shows(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: 7}}, "1|older|1")
		shows(t, d, history.Ref{OID: 11}, `7|a\377|NaN`)
		shows(t, d, history.Ref{OID: 11, AsOf: history.AsOf{LSN: 10}}, `7|a\377|NaN`, "8||1.50")
		shows(t, d, history.Ref{OID: 12}, "3|three|3")
		if as := d.AsText(11); len(as) != 1 || as[0] != "n" || len(d.Octal()) != 1 {
			t.Errorf("text columns = %s, tables with invalid UTF-8 = %s; want n and one table", as, d.Octal())
		}
	}

	check()
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Rebuild(t.Context(), o, nil); err != nil {
		t.Fatal(err)
	}
	if d, err = Open(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	check()
	if err := d.Small(first).Row(row("1", string(bytes.Repeat([]byte("x"), 64<<10)), "1")); !errors.Is(err, ErrNotSmall) {
		t.Errorf("a large value: %v; want %v", err, ErrNotSmall)
	}
}
