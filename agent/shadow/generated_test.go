package shadow

import (
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// Another server stores the same expression in another form, which is no change.
func TestGeneratedColumnDatesFromLastChangeOfExpression(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	rel, unlogged := items(), items()
	unlogged.OID, unlogged.Name = 12, "unlogged"
	computed := func(expression int64) []change.Generated {
		return []change.Generated{{AttNum: 4, Name: "doubled", Expression: expression}}
	}
	since := func(rel *change.Relation, want history.LSN) {
		t.Helper()
		shape, err := d.At(t.Context(), history.Named{OID: rel.OID}, history.AsOf{})
		if err != nil || len(shape.Generated) != 1 || shape.Generated[0].Since.LSN != want {
			t.Errorf("%+v %v, want it since %s", shape, err, want)
		}
	}

	follow := func(system string, lsn history.LSN, expression int64) {
		t.Helper()
		if err := d.Follow(t.Context(), Identity{SystemID: system}, lsn, nil); err != nil {
			t.Fatal(err)
		}
		rel.Generated = computed(expression)
		load(t, d, rel, lsn, row("1", "one", "1"))
	}

	follow("1", 10, 1)
	since(rel, 10)
	follow("2", 20, 2)
	since(rel, 10)
	follow("2", 30, 3)
	since(rel, 30)
	for i, expression := range []int64{1, 1, 2} {
		lsn := history.LSN(40 + i)
		unlogged.Generated = computed(expression)
		r, err := d.Renew(unlogged, false, true)
		if err == nil {
			err = r.Row(row("1", "one", "1"))
		}
		if err == nil {
			_, err = r.Commit(t.Context(), table.Filter{LSN: lsn, Xmin: uint32(lsn) + 1, Xmax: uint32(lsn) + 1}, stamp(lsn))
		}
		if err != nil {
			t.Fatal(err)
		}
		r.Close()
	}
	since(unlogged, 42)
}
