package shadow

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// openManual opens a shadow that seals only when it is asked to.
func openManual(t testing.TB, o Options) *DB {
	t.Helper()
	o.Dir, o.Seal, o.Threads = t.TempDir(), time.Hour, 1
	d, err := Open(t.Context(), o)
	noErrors(t, err)
	return d
}

func noErrors(t testing.TB, all ...error) {
	t.Helper()
	if err := errors.Join(all...); err != nil {
		t.Fatal(err)
	}
}

func wantStoredVersions(t *testing.T, d *DB, want string) {
	t.Helper()
	sizes := source(t, d, history.Ref{Name: "history_sizes", Readable: []uint32{10}})
	if got := ask(t, d, "SELECT coalesce(sum(versions + changes), 0)::BIGINT FROM ("+sizes+")"); got != want {
		t.Errorf("past versions and changes = %s, want %s", got, want)
	}
}

func TestSnapshotPinKeepsOnlyItsRows(t *testing.T) {
	t.Parallel()
	mark := func(at history.LSN) table.Mark { return table.Mark{LSN: at, Time: stamp(at)} }
	for name, c := range map[string]struct {
		later func(*testing.T, *DB)
		held  string
	}{
		"updated": {func(*testing.T, *DB) {}, "1"},
		"dropped": {func(t *testing.T, d *DB) { noErrors(t, d.Drop(t.Context(), 10, mark(50))) }, "2"},
		"copied":  {func(t *testing.T, d *DB) { load(t, d, items(), 50) }, "2"},
		"altered": {func(t *testing.T, d *DB) {
			narrow := items()
			narrow.Columns = narrow.Columns[:2]
			put(t, d, 50, change.Change{Op: change.Insert, Relation: narrow, After: row("3", "c")})
		}, "1"}, // the unchanged row is stored once, and is still current
		"later partition dropped": {func(t *testing.T, d *DB) {
			other := items()
			other.OID, other.Name = 11, "other"
			load(t, d, other, 45)
			noErrors(t, d.Place(t.Context(), map[uint32][]uint32{10: {99}, 11: {99}}, mark(46), mark(44)),
				d.Drop(t.Context(), 11, mark(50)))
		}, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, d := t.Context(), openManual(t, Options{Keep: Limit{Age: time.Minute}, Direct: -1})
			load(t, d, &numbers, 1)
			load(t, d, items(), 1, row("1", "a", "0"), row("2", "b", "0"))
			noErrors(t, d.Place(ctx, map[uint32][]uint32{10: {99}}, mark(2), table.Mark{}))
			for n := 10; n <= 40; n += 10 {
				put(t, d, history.LSN(n), change.Change{Op: change.Update, Relation: items(), After: row("1", "a", strconv.Itoa(n))})
			}
			noErrors(t, d.PinFor(ctx, "snapshot", 20, []uint32{99}))
			c.later(t, d)
			noErrors(t, d.Append(ctx, []change.Tx{numberedTx(60)}), d.Expire(ctx, stamp(200)))

			check := func() {
				wantStoredVersions(t, d, c.held)
				for _, at := range []history.AsOf{{LSN: 20}, {Time: stamp(25)}} {
					shows(t, d, history.Ref{OID: 99, AsOf: at, Historic: true}, "1|a|20", "2|b|0")
				}
				for _, ref := range []history.Ref{{OID: 7, AsOf: history.AsOf{LSN: 20}}, {OID: 10, AsOf: history.AsOf{LSN: 30}},
					{OID: 10, AsOf: history.AsOf{Time: stamp(19)}}, {OID: 10, AsOf: history.AsOf{Time: stamp(30)}},
					{OID: 10, AsOf: history.AsOf{LSN: 20}, Versions: true}} {
					if _, err := d.Source(ctx, ref); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
						t.Errorf("table %d as of %v: error = %v, want expired history", ref.OID, ref.AsOf, err)
					}
				}
			}
			check()
			if name != "updated" { // that one is replayed from the segments
				noErrors(t, d.Checkpoint(ctx))
			}
			d = rebuilt(t, d)
			noErrors(t, d.Expire(ctx, stamp(300)))
			check()

			noErrors(t, d.Unpin(ctx, "snapshot"), d.Expire(ctx, stamp(300)))
			wantStoredVersions(t, d, "0")
		})
	}
}
