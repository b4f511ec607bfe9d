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

// Dropping a column and adding it again would overwrite its values. If that really happened, the table is copied again.
func TestCatalogOlderThanStreamChangesNothing(t *testing.T) {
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
				t.Errorf("%s: %v; want SQLSTATE %s", c.what, err, sqlerr.ObjectNotInState)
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

// Before PostgreSQL 16, the stream keeps sending the old name.
func TestTableStaysInRenamedSchema(t *testing.T) {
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
		t.Errorf("the log names the table %q, want %q", got, "public.items\nsales.items\nsales.items")
	}
}

// The history still has the value that did not fit.
func TestTextStorageSurvivesRenameAndNewCopy(t *testing.T) {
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
		t.Errorf("kept as text: %q; want %v", got, []string{"is", "was"})
	}
}

func TestTimeBetweenLossAndNewCopyIsRefused(t *testing.T) {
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
					t.Errorf("as of %v: %v; want an error that names the gap", at, err)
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
