package shadow

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// A table that returns or was renamed keeps its history.
func TestReusedOIDHidesEarlierTable(t *testing.T) {
	t.Parallel()
	for name, back := range map[string]bool{"dropped": false, "put back": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			d := start(t, dir)
			salaries, news := items(), items()
			salaries.Name, news.Name = "salaries", "news"
			load(t, d, salaries, 10, row("1", "secret", "1"))
			kept := items()
			kept.OID, kept.Name = 12, "kept"
			load(t, d, kept, 10, row("9", "k", "9"))
			if err := d.Place(t.Context(), map[uint32][]uint32{10: {99}, 12: {99}}, table.Mark{LSN: 11, Time: stamp(11)},
				table.Mark{}); err != nil {
				t.Fatal(err)
			}

			put(t, d, 20, change.Change{Op: change.Update, Relation: salaries, After: row("1", "secret", "2")})
			recognize := func(rel *change.Relation) {
				t.Helper()
				if err := d.DetectReusedOIDs(t.Context(), []*change.Relation{rel}, nil, back); err != nil {
					t.Fatal(err)
				}
			}

			if !back {
				if err := d.Drop(t.Context(), salaries.OID, table.Mark{LSN: 25, Time: stamp(25)}); err != nil {
					t.Fatal(err)
				}
			}
			recognize(salaries)
			shows(t, d, history.Ref{OID: salaries.OID, AsOf: history.AsOf{LSN: 15}}, "1|secret|1")
			recognize(news)
			put(t, d, 30, change.Change{Op: change.Insert, Relation: news, After: row("7", "public", "7")})
			check := func(when string) {
				t.Helper()
				for _, at := range []history.AsOf{{LSN: 15}, {LSN: 22}, {Time: stamp(15)}} {
					for _, ref := range []history.Ref{{AsOf: at}, {AsOf: at, Historic: true}, {Since: at, Versions: true}} {
						ref.OID = news.OID
						if sql, err := d.Source(t.Context(), ref); err == nil {
							t.Errorf("%s: %+v shows %s; want an error", when, ref, ask(t, d, sql))
						}
					}
				}

				if sql, err := d.Source(t.Context(), history.Ref{OID: 99, AsOf: history.AsOf{LSN: 15}}); err == nil {
					t.Errorf("%s: the partitioned table shows a part of what it had: %s", when, ask(t, d, sql))
				}
				for want, readable := range map[string][]uint32{"30": {news.OID}, "20 30": nil} {
					sql, err := d.Source(t.Context(), history.Ref{Name: "foreshadow.change_log", Readable: readable})
					if err != nil {
						t.Fatal(err)
					}
					if got := ask(t, d, "SELECT string_agg(lsn, ' ' ORDER BY lsn) FROM ("+sql+")"); got != want {
						t.Errorf("%s: who may read %v sees the changes at %s, want %s", when, readable, got, want)
					}
				}
			}

			check("before the copy")
			if err := d.Checkpoint(t.Context()); err != nil {
				t.Fatal(err)
			}
			load(t, d, news, 40, row("7", "public", "7"))
			check("copied")
			if s, err := d.At(t.Context(), history.Named{Schemas: []string{"public"}, Name: "salaries"},
				history.AsOf{LSN: 15}); s != nil || err != nil {
				t.Errorf("table named salaries = %v, %v; want none", s, err)
			}

			if err := errors.Join(d.Close(), os.Remove(filepath.Join(dir, fileName))); err != nil {
				t.Fatal(err)
			}
			d = start(t, dir)
			defer d.Close()
			check("rebuilt")
			shows(t, d, history.Ref{OID: news.OID}, "7|public|7")
			if _, err := d.Source(t.Context(), history.Ref{OID: news.OID, AsOf: history.AsOf{LSN: 15}}); sqlerr.Code(err) !=
				sqlerr.SnapshotTooOld {
				t.Errorf("before its time: %v; want SQLSTATE 72000", err)
			}
		})
	}
}

func TestUncopiedRelationWithReusedOIDHidesEarlierTable(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	salaries, part := items(), items()
	salaries.Name, part.OID, part.Name = "salaries", 12, "part"
	load(t, d, salaries, 10, row("1", "secret", "1"))
	put(t, d, 20, change.Change{Op: change.Update, Relation: salaries, After: row("1", "secret", "2")})
	if err := errors.Join(d.Place(t.Context(), map[uint32][]uint32{10: {99}}, table.Mark{LSN: 21, Time: stamp(21)}, table.Mark{}),
		d.Drop(t.Context(), 10, table.Mark{LSN: 25, Time: stamp(25)})); err != nil {
		t.Fatal(err)
	}
	news := []*change.Relation{{OID: 10, Schema: "public", Name: "news"}}
	refused := func(ref history.Ref) {
		t.Helper()
		if sql, err := d.Source(t.Context(), ref); err == nil {
			t.Errorf("%+v shows %s, want an error", ref, ask(t, d, sql))
		}
	}
	for range 2 { // the second time tells nothing new
		if err := d.DetectReusedOIDs(t.Context(), nil, news, false); err != nil {
			t.Fatal(err)
		}
		refused(history.Ref{OID: 10, AsOf: history.AsOf{LSN: 22}})
		for _, view := range []string{"change_log", "tables"} {
			sql, err := d.Source(t.Context(), history.Ref{Name: "foreshadow." + view, Readable: []uint32{10}})
			if err != nil {
				t.Fatal(err)
			}
			if got := ask(t, d, "SELECT count(*) FROM ("+sql+")"); got != "0" {
				t.Errorf("%s has %s rows of it, want 0", view, got)
			}
		}
	}
	load(t, d, part, 30, row("7", "public", "7"))
	if err := d.Place(t.Context(), map[uint32][]uint32{12: {10}}, table.Mark{LSN: 31, Time: stamp(31)}, table.Mark{}); err != nil {
		t.Fatal(err)
	}
	shows(t, d, history.Ref{OID: 10}, "7|public|7")

	if err := errors.Join(d.DetectReusedOIDs(t.Context(), news, nil, false), d.Drop(t.Context(), 10, table.Mark{LSN: 40, Time: stamp(40)})); err != nil {
		t.Fatal(err)
	}
	for _, oid := range []uint32{10, 99} {
		refused(history.Ref{OID: oid, AsOf: history.AsOf{LSN: 22}})
		refused(history.Ref{OID: oid, AsOf: history.AsOf{LSN: 22}, Historic: true})
	}
	if _, err := d.At(t.Context(), history.Named{OID: 99}, history.AsOf{LSN: 22}); err == nil {
		t.Error("the columns of a partition are known of which nothing is left")
	}
	shows(t, d, history.Ref{OID: 12}, "7|public|7")
}

func TestEarlierTableExpiresWhileReusedOIDAwaitsCopy(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	d.options.Keep = Limit{Age: 20 * time.Second}
	salaries, news := items(), items()
	salaries.Name, news.Name = "salaries", "news"
	load(t, d, salaries, 10, row("1", "secret", "1"))
	load(t, d, &numbers, 10)
	if err := errors.Join(d.Drop(t.Context(), 10, table.Mark{LSN: 25, Time: stamp(25)}),
		d.DetectReusedOIDs(t.Context(), []*change.Relation{news}, nil, false)); err != nil {
		t.Fatal(err)
	}

	put(t, d, 60, change.Change{Op: change.Insert, Relation: &numbers, After: row("1", "1")})
	if err := d.Expire(t.Context(), stamp(85)); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, d, "SELECT count(*) FROM h10_1"); got != "0" {
		t.Errorf("%s versions of the earlier table are left, want 0", got)
	}
	load(t, d, news, 100, row("7", "public", "7"))
	if sql, err := d.Source(t.Context(), history.Ref{OID: 10, AsOf: history.AsOf{LSN: 70}}); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		t.Errorf("before the copy: %s, %v; want SQLSTATE %s", sql, err, sqlerr.SnapshotTooOld)
	}
}
