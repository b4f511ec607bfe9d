package shadow

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// describeAsOf is a table's shape and rows at a time, or the error's code.
func describeAsOf(t *testing.T, d *DB, oid uint32, at history.AsOf) string {
	t.Helper()
	s, err := d.At(t.Context(), history.Named{OID: oid}, at)
	if err != nil {
		return sqlerr.Code(err)
	}
	cols := make([]string, len(s.Columns))
	for i, c := range s.Columns {
		cols[i] = fmt.Sprintf("%s:%d", c.Name, c.TypeOID)
	}
	sql, err := d.Source(t.Context(), history.Ref{OID: oid, AsOf: at, Historic: true})
	if err != nil {
		t.Fatal(err)
	}
	return s.Name + "(" + strings.Join(cols, " ") + ") " +
		strings.ReplaceAll(ask(t, d, "FROM ("+sql+") ORDER BY ALL"), "\n", " ")
}

//suite:core
func TestAsOfShowsFormerNameColumnsAndRows(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, dir)
	seven := "7"
	id := change.Column{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1}
	shape := func(name string, cols ...change.Column) *change.Relation {
		return &change.Relation{OID: 5, Schema: "public", Name: name, Identity: change.IdentityDefault,
			Columns: append([]change.Column{id}, cols...)}
	}

	a := change.Column{Name: "a", TypeOID: types.Text, TypMod: -1, AttNum: 2}
	b := change.Column{Name: "b", TypeOID: types.Int4, TypMod: -1, AttNum: 3, Missing: &seven}
	renamed := b
	renamed.Name = "bb"
	retyped := renamed
	retyped.TypeOID, retyped.Rewrite = types.Int8, true
	insert := func(rel *change.Relation, lsn history.LSN, values ...string) {
		put(t, d, lsn, change.Change{Op: change.Insert, Relation: rel, After: row(values...)})
	}
	load(t, d, shape("old", a), 10, row("1", "x"), row("2", "y"))
	put(t, d, 20, change.Change{Op: change.Update, Relation: shape("old", a), After: row("2", "z")})

	// ADD COLUMN b DEFAULT 7
	insert(shape("old", a, b), 30, "3", "w", "5")
	// DROP COLUMN a
	insert(shape("old", b), 40, "4", "4")
	// RENAME COLUMN b TO bb
	insert(shape("old", renamed), 50, "5", "5")
	//
	d.CatalogPolled(table.Mark{LSN: 54, Time: stamp(54)})

	// RENAME TO new
	if err := d.Reshape(t.Context(), shape("new", renamed), &table.Filter{LSN: 57, Xmin: 57, Xmax: 57},
		table.Mark{LSN: 57, Time: stamp(57)}); err != nil {
		t.Fatal(err)
	}
	insert(shape("new", renamed), 60, "6", "6")
	insert(shape("new", retyped), 70, "7", "7") // ALTER TYPE
	load(t, d, shape("new", retyped), 80, row("1", "7"), row("7", "7"))
	want := map[history.LSN]string{
		9: "72000", 10: "old(id:23 a:25) 1|x 2|y", 20: "old(id:23 a:25) 1|x 2|z", 25: "72000",
		30: "old(id:23 a:25 b:23) 1|x|7 2|z|7 3|w|5", 35: "72000", 40: "old(id:23 b:23) 1|7 2|7 3|5 4|4",
		50: "old(id:23 bb:23) 1|7 2|7 3|5 4|4 5|5", 54: "old(id:23 bb:23) 1|7 2|7 3|5 4|4 5|5", 56: "72000",
		57: "new(id:23 bb:23) 1|7 2|7 3|5 4|4 5|5", 60: "new(id:23 bb:23) 1|7 2|7 3|5 4|4 5|5 6|6", 70: "72000",
		80: "new(id:23 bb:20) 1|7 7|7",
	}
	check := func() {
		t.Helper()
		for lsn, w := range want {
			for _, at := range []history.AsOf{{LSN: lsn}, {Time: stamp(lsn)}} {
				if got := describeAsOf(t, d, 5, at); got != w {
					t.Errorf("as of %v:\n got %s\nwant %s", at, got, w)
				}
			}
		}
	}

	check()
	if got := describeAsOf(t, d, 5, history.AsOf{LSN: 55}); got != want[54] { // the log's end when its last byte was 54
		t.Errorf("as of the log's end: %s; want %v", got, want[54])
	}
	for _, c := range []struct {
		name string
		lsn  history.LSN
		want string
	}{{"old", 40, "5"}, {"new", 40, ""}, {"new", 60, "5"}, {"old", 60, ""}, {"old", 56, "72000"}} {
		s, err := d.At(t.Context(), history.Named{Schemas: []string{"other", "public"}, Name: c.name}, history.AsOf{LSN: c.lsn})
		got := sqlerr.Code(err)
		if err == nil {
			got = ""
		}
		if s != nil {
			got = fmt.Sprint(s.OID)
		}
		if got != c.want {
			t.Errorf("%s at %d: %q, want %q", c.name, c.lsn, got, c.want)
		}
	}

	if err := errors.Join(d.Drop(t.Context(), 5, table.Mark{LSN: 90, Time: stamp(90)}), d.Advance(t.Context(), 95)); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = start(t, dir)
	defer d.Close()

	for _, at := range []history.AsOf{{LSN: 90}, {Time: stamp(90)}} {
		if got := describeAsOf(t, d, 5, at); got != sqlerr.UndefinedTable {
			t.Errorf("after the drop, as of %+v: %s; want %v", at, got, sqlerr.UndefinedTable)
		}
	}
	check()
}

func TestVersionsOfIntervalHaveTheirValidity(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	rel := &change.Relation{OID: 5, Schema: "public", Name: "t", Identity: change.IdentityDefault,
		Columns: []change.Column{
			{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1},
			{Name: "a", TypeOID: types.Text, TypMod: -1, AttNum: 2}}}
	wide := *rel
	wide.Columns = append(rel.Columns[:2:2], change.Column{Name: "b", TypeOID: types.Int4, TypMod: -1, AttNum: 3})
	load(t, d, rel, 10, row("1", "x"), row("2", "y"))
	put(t, d, 20, change.Change{Op: change.Update, Relation: rel, After: row("1", "xx")})
	put(t, d, 30, change.Change{Op: change.Delete, Relation: rel, Before: row("1", "-")})
	put(t, d, 40, change.Change{Op: change.Insert, Relation: &wide, After: row("3", "z", "3")})
	for _, c := range []struct {
		since, to history.AsOf
		want      string
	}{
		{history.AsOf{}, history.AsOf{}, "1|x|~|10|20|10|20 1|xx|~|20|30|20|30 2|y|~|10|~|10|~ 3|z|3|40|~|40|~"},
		{history.AsOf{LSN: 20}, history.AsOf{LSN: 20}, "1|xx|20|30|20|30 2|y|10|40|10|40"},
		{history.AsOf{Time: stamp(20)}, history.AsOf{Time: stamp(30)}, "1|xx|20|30|20|30 2|y|10|40|10|40"},
		{history.AsOf{LSN: 15}, history.AsOf{Time: stamp(19)}, "1|x|10|20|10|20 2|y|10|40|10|40"},
		{history.AsOf{LSN: 30}, history.AsOf{LSN: 40}, "2|y|~|10|~|10|~ 3|z|3|40|~|40|~"},
		{history.AsOf{LSN: 20}, history.AsOf{LSN: 15}, ""},
		{history.AsOf{Time: stamp(19)}, history.AsOf{Time: stamp(18)}, ""},
		{history.AsOf{LSN: 5}, history.AsOf{LSN: 15}, "72000"},
		{history.AsOf{LSN: 15}, history.AsOf{LSN: 99}, "72000"},
		{history.AsOf{LSN: 15}, history.AsOf{LSN: 35}, "72000"},
	} {
		sql, err := d.Source(t.Context(), history.Ref{OID: 5, Historic: true, Versions: true, Since: c.since, AsOf: c.to})
		got := sqlerr.Code(err)
		if err == nil {
			got = strings.ReplaceAll(ask(t, d, "SELECT * REPLACE (epoch(valid_from)::INTEGER - 1767225600 AS "+
				"valid_from, epoch(valid_to)::INTEGER - 1767225600 AS valid_to) FROM ("+sql+") ORDER BY ALL"), "\n",
				" ")
		}
		if got != c.want {
			t.Errorf("%v to %v:\n got %s\nwant %s", c.since, c.to, got, c.want)
		}
	}
}

func TestVersionsOfPartitionedTableBeginWithItsPartitions(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10, row("1", "first", "0"))
	if err := d.Place(t.Context(), map[uint32][]uint32{items().OID: {4}}, table.Mark{LSN: 5, Time: stamp(5)},
		table.Mark{}); err != nil {
		t.Fatal(err)
	}
	put(t, d, 20, change.Change{Op: change.Update, Relation: items(), After: row("1", "second", "0")})
	all := source(t, d, history.Ref{OID: 4, Versions: true})
	if got := ask(t, d, "SELECT string_agg(body, ' ' ORDER BY body) FROM ("+all+")"); got != "first second" {
		t.Errorf("the versions are %s, want first second", got)
	}
}

func TestOlderRowsHaveDefaultOfAddedColumn(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	before := items()
	load(t, d, before, 10, row("1", "one", "1"))
	after := *before
	after.Columns = slices.Clone(before.Columns)
	want := "1|one|1"
	for i, c := range []struct {
		typ         uint32
		text, shown string
	}{
		{types.TimestampTZ, "4713-01-01 00:00:00+00 BC", "4713-01-01 (BC) 00:00:00+00"}, {types.Timestamp, "0044-03-15 10:00:00 BC", "0044-03-15 (BC) 10:00:00"},
		{types.Date, "0044-03-15 BC", "0044-03-15 (BC)"}, {types.Text, "44 BC", "44 BC"},
	} {
		after.Columns = append(after.Columns, change.Column{Name: fmt.Sprint("c", i), TypeOID: c.typ, TypMod: -1, AttNum: int16(10 + i),
			Missing: &c.text})
		want += "|" + c.shown
	}

	put(t, d, 20, change.Change{Op: change.Insert, Relation: &after, After: row("2", "two", "2", "~", "~", "~", "~")})
	sql := source(t, d, history.Ref{OID: before.OID, AsOf: history.AsOf{LSN: 15}})
	if got := ask(t, d, "SELECT COLUMNS(*)::VARCHAR FROM ("+sql+")"); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
