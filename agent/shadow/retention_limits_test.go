package shadow

import (
	"reflect"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

func TestTableLimitFollowsRenamesAndPartitions(t *testing.T) {
	t.Parallel()
	all, day, week := Limit{}, Limit{Age: 24 * time.Hour, Bytes: 5}, Limit{Age: 7 * 24 * time.Hour}
	o := Options{Dir: t.TempDir(), Keep: day, KeepTables: map[string]Limit{"public.ledger": all, "public.events": week,
		"public.events_old": day, "public.typo": all}}
	d, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}

	made := func(oid uint32, name string) *change.Relation {
		rel := numbers
		rel.OID, rel.Name = oid, name
		load(t, d, &rel, 1)
		return &rel
	}

	ledger := *made(10, "ledger")
	made(11, "other")
	made(12, "events_2026") // of events, which is partitioned
	made(13, "events_old")  // too, and has a limit of its own
	made(14, "book")        // of both
	ledger.Name = "ledger_2026"
	put(t, d, 20, change.Change{Op: change.Insert, Relation: &ledger, After: row("1", "1")})
	at := table.Mark{LSN: 30, Time: stamp(30)}
	if err := d.Partitioned(t.Context(), []change.Relation{{OID: 99, Schema: "public", Name: "events"}}, at, table.Mark{}); err != nil {
		t.Fatal(err)
	}

	if err := d.Place(t.Context(), map[uint32][]uint32{10: nil, 11: nil, 12: {99}, 13: {99}, 14: {99, 10}}, at, table.Mark{}); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if d, err = Open(t.Context(), o); err != nil { // the names are known from the start, whether the primary can be asked or not
		t.Fatal(err)
	}
	defer d.Close()

	got, kept := map[uint32]Limit{}, d.tables.retentionLimits(d.options)
	for oid, tl := range d.tables.all {
		got[oid] = kept.of(tl)
	}
	if want := map[uint32]Limit{10: all, 11: day, 12: week, 13: day, 14: all}; !reflect.DeepEqual(got, want) {
		t.Errorf("limits are %v, want %v", got, want)
	}
	if names := kept.unknown(); len(names) != 1 || names[0] != "public.typo" {
		t.Errorf("unknown names = %v, want public.typo", names)
	}
	if n, err := d.Count(t.Context(), 10, history.LSN(0)); err != nil || n != 1 {
		t.Errorf("%d rows, %v; want 1", n, err)
	}
}
