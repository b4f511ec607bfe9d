package shadow

import (
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// TestStaleCatalog holds that a catalog older than the shape that the stream brought changes nothing: taking a column
// away and adding it again would overwrite what was written with the column's default. Where that really happened,
// and the stream tells the two columns apart by nothing, rows that came may have either of them: the table is copied
// again.
func TestStaleCatalog(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	nine := "9"
	narrow := &change.Relation{OID: 7, Schema: "public", Name: "docs", Identity: change.IdentityDefault,
		Columns: []change.Column{{Name: "id", TypeOID: 23, TypMod: -1, Key: true, AttNum: 1}}}
	wide := *narrow
	wide.Columns = append(wide.Columns[:1:1], change.Column{Name: "late", TypeOID: 23, TypMod: -1, AttNum: 2, Missing: &nine})
	again := wide
	again.Columns = append(wide.Columns[:1:1], change.Column{Name: "late", TypeOID: 23, TypMod: -1, AttNum: 3, Missing: &nine})
	load(t, d, narrow, 1, row("1"))
	put(t, d, 10, change.Change{Op: change.Insert, Relation: &wide, After: row("77", "7")})
	for _, c := range []struct {
		what string
		rel  *change.Relation
		xmax uint32 // the catalog's snapshot shows the transactions before it
		want string
	}{
		{"older catalog", narrow, 10, "1|9\n77|7"},
		{"catalog of the same time", &wide, 11, "1|9\n77|7"},
		{"the column was dropped and added again", &again, 12, ""},
	} {
		if err := d.Reshape(t.Context(), c.rel, &table.Filter{LSN: 20, Xmin: c.xmax, Xmax: c.xmax},
			table.Mark{LSN: 20, Time: stamp(20)}); err != nil {
			t.Fatal(err)
		}
		sql, err := d.Source(t.Context(), history.Ref{OID: 7})
		if c.want == "" {
			if sqlerr.Code(err) != sqlerr.ObjectNotInState {
				t.Errorf("%s: %v", c.what, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := ask(t, d, "FROM ("+sql+") ORDER BY id"); got != c.want {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
}

// TestRenamedSchema holds that a table stays in its renamed schema although the stream, which does not tell of that before
// PostgreSQL 16, still names the old one: also a new stream, which begins with the last transaction that is stored.
func TestRenamedSchema(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	old := items()
	load(t, d, old, 1)
	put(t, d, 10, change.Change{Op: change.Insert, Relation: old, After: row("1", "a", "~")})
	renamed := items()
	renamed.Schema = "sales"
	if err := d.Reshape(t.Context(), renamed, &table.Filter{LSN: 20, Xmin: 20, Xmax: 20},
		table.Mark{LSN: 20, Time: stamp(20)}); err != nil {
		t.Fatal(err)
	}
	put(t, d, 30, change.Change{Op: change.Insert, Relation: old, After: row("2", "b", "~")})
	again := items()
	put(t, d, 30, change.Change{Op: change.Insert, Relation: again, After: row("2", "b", "~")})
	put(t, d, 40, change.Change{Op: change.Insert, Relation: again, After: row("3", "c", "~")})
	if got := ask(t, d, "SELECT relation FROM ("+source(t, d, history.Ref{Name: "change_log"})+
		") ORDER BY lsn"); got != "public.items\nsales.items\nsales.items" {
		t.Errorf("the log names the table %q", got)
	}
}

// TestRenamedText holds that a column which is kept as text stays so under another name, and when the table has been
// copied again without the value that made it text: its past still has that value.
func TestRenamedText(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	shape := func(name string) *change.Relation {
		return &change.Relation{OID: 7, Schema: "public", Name: "docs", Identity: change.IdentityDefault,
			Columns: []change.Column{{Name: "id", TypeOID: 23, TypMod: -1, Key: true, AttNum: 1},
				{Name: name, TypeOID: 1700, TypMod: 12<<16 | 3 + 4, AttNum: 2}}}
	}

	load(t, d, shape("was"), 1, row("1", "0.125"), row("3", "3.000"), row("4", "4.000"))
	put(t, d, 10, change.Change{Op: change.Delete, Relation: shape("was"), Before: row("3", "-")},
		change.Change{Op: change.Insert, Relation: shape("was"), After: row("2", "NaN")},
		change.Change{Op: change.Delete, Relation: shape("was"), Before: row("4", "-")})
	put(t, d, 20, change.Change{Op: change.Delete, Relation: shape("is"), Before: row("2", "")})
	load(t, d, shape("is"), 30, row("1", "0.125"))
	for at, want := range map[history.LSN]string{9: "1|0.125\n3|3.000\n4|4.000", 10: "1|0.125\n2|NaN", 20: "1|0.125", 0: "1|0.125"} {
		sql, err := d.Source(t.Context(), history.Ref{OID: 7, AsOf: history.AsOf{LSN: at}})
		if err != nil {
			t.Fatal(err)
		}
		if got := ask(t, d, "FROM ("+sql+") ORDER BY id"); got != want {
			t.Errorf("as of %d: %q, want %q", at, got, want)
		}
	}
	if got := d.AsText(7); !slices.Equal(got, []string{"is", "was"}) {
		t.Errorf("kept as text: %q", got)
	}
}

// TestUnknownStretch holds that the time between a change that old rows cannot be known after and the new copy is
// refused, not guessed.
func TestUnknownStretch(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	before := &change.Relation{OID: 7, Schema: "public", Name: "docs", Identity: change.IdentityDefault,
		Columns: []change.Column{{Name: "id", TypeOID: 23, TypMod: -1, Key: true, AttNum: 1}}}
	after := *before
	after.Columns = append(after.Columns[:1:1], change.Column{Name: "r", TypeOID: 25, TypMod: -1, AttNum: 2, Rewrite: true})
	load(t, d, before, 1, row("1"))
	put(t, d, 10, change.Change{Op: change.Insert, Relation: before, After: row("2")})
	put(t, d, 20, change.Change{Op: change.Insert, Relation: &after, After: row("3", "x")})
	load(t, d, &after, 30, row("1", "u"), row("2", "v"), row("3", "x"))
	put(t, d, 40, change.Change{Op: change.Delete, Relation: &after, Before: row("1", "-")})
	for lsn, want := range map[history.LSN]string{5: "1", 10: "1\n2", 12: "", 25: "", 30: "1|u\n2|v\n3|x",
		40: "2|v\n3|x"} {
		for _, at := range []history.AsOf{{LSN: lsn}, {Time: stamp(lsn)}} {
			sql, err := d.Source(t.Context(), history.Ref{OID: 7, AsOf: at, Historic: true})
			if want == "" {
				if err == nil || !strings.Contains(err.Error(),
					"between 2026-01-01 00:00:10.000000+00 and 2026-01-01 00:00:30.000000+00") {
					t.Errorf("as of %v: %v", at, err)
				}
				continue
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := ask(t, d, "FROM ("+sql+") ORDER BY id"); got != want {
				t.Errorf("as of %v: %q, want %q", at, got, want)
			}
		}
	}
}
