package shadow

import (
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

func TestOmissionsOfViewsAreReported(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	rel := items()
	load(t, d, rel, 10)
	put(t, d, 20, change.Change{Op: change.Insert, Relation: rel, After: row("1", "one", "11")})
	expect := func(ref history.Ref, want string) {
		t.Helper()
		ref.Omissions = true
		if got := ask(t, d, "SELECT message FROM ("+source(t, d, ref)+") ORDER BY 1"); got != want {
			t.Errorf("%+v: got %q, want %q", ref, got, want)
		}
	}
	expect(history.Ref{Name: "change_log"}, "")
	expect(history.Ref{Name: "change_log", Readable: []uint32{rel.OID}}, "")
	expect(history.Ref{Name: "series", Readable: []uint32{}}, "")
	for _, name := range []string{"change_log", "change_profile", "tables"} {
		expect(history.Ref{Name: name, Readable: []uint32{}, Approver: true}, "rows of tables that you may not read are omitted")
	}
	expect(history.Ref{Name: "limits_forecast", Readable: []uint32{}}, "no forecast has been made yet")

	gap := &Gap{From: 20, To: 100, At: stamp(100), Reason: "the replication slot is gone"}
	if err := d.Follow(t.Context(), Identity{SystemID: "1"}, 100, gap); err != nil {
		t.Fatal(err)
	}
	expect(history.Ref{Name: "change_log"}, "changes during gaps in capture are missing")
	expect(history.Ref{Name: "change_log", Within: history.Within{Since: "TIMESTAMPTZ '2999-01-01'"}}, "")
}

func TestForksOfEarlierReleasesMakeLSNsAmbiguous(t *testing.T) {
	t.Parallel()
	const offset = 16 << 20
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10)
	if err := d.Follow(t.Context(), Identity{SystemID: "1", Shift: offset}, offset+5, &Gap{From: 10, To: offset + 5}); err != nil {
		t.Fatal(err)
	}
	if at, err := d.Moment(t.Context(), history.AsOf{LSN: 10}); err == nil {
		t.Errorf("an LSN that may belong to a lost commit is read as %s", at.LSN)
	}
	if at, err := d.Moment(t.Context(), history.AsOf{LSN: 3 * offset}); err == nil {
		t.Errorf("an LSN after the gap is read as %s, want an error", at.LSN)
	}
	if got := d.Forks().Primary(offset + 5); got != 5 {
		t.Errorf("the slot's LSN on the primary is %s, want 5", got)
	}
}
