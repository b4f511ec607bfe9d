package shadow

import (
	"errors"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

func TestCopiesAreAheadUntilStreamPassesTheirSnapshot(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10, row("1", "a", "1"))
	for _, oid := range []uint32{11, 12} {
		rel := items()
		rel.OID = oid
		l, err := d.Load(t.Context(), rel, 100, stamp(100), &table.Filter{LSN: 100, Xmin: 7, Xmax: 7})
		if err == nil {
			err = l.Commit()
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		tables       []uint32
		stream, want history.LSN
	}{{[]uint32{10, 11}, 99, 100}, {[]uint32{10, 11}, 100, 0}, {[]uint32{11}, 99, 0}, {[]uint32{11, 12}, 99, 0}} {
		if _, until := d.Ahead(c.tables, c.stream); until != c.want {
			t.Errorf("tables %v are ahead of %d until %d, want %d", c.tables, c.stream, until, c.want)
		}
	}

	for stream, want := range []history.LSN{10, 100} {
		d.Passed(history.LSN(99 + stream))
		_, err := d.Source(t.Context(), history.Ref{OID: 10, AsOf: history.AsOf{LSN: 100}})
		if at, _, _ := d.Position(t.Context()); at != want || (sqlerr.Code(err) == sqlerr.SnapshotTooOld) != (want < 100) {
			t.Errorf("with the stream at %d the position is %d, want %d; AS OF 100: %v", 99+stream, at, want, err)
		}
	}
}

func TestRewrittenTableIsCopiedOnlyOnce(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	before, after := items(), items()
	before.Trace = &change.Trace{File: 1, Width: 3, Changed: map[int16]uint32{3: 5}}
	after.Trace = &change.Trace{File: 2, Width: 3, Changed: map[int16]uint32{3: 15}}
	load(t, d, before, 10, row("1", "a", "1"))
	l, err := d.Load(t.Context(), after, 25, stamp(25), &table.Filter{LSN: 25, Xmin: 21, Xmax: 21})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(addPart(l, row("1", "a", "2")), l.Commit()); err != nil {
		t.Fatal(err)
	}
	put(t, d, 20, change.Change{Op: change.Update, Relation: after, After: row("1", "a", "2")})
	put(t, d, 30, change.Change{Op: change.Update, Relation: after, After: row("1", "a", "3")})
	shows(t, d, history.Ref{OID: 10}, "1|a|3")
}
