package shadow

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/statistics"
	"foreshadow/agent/shadow/table"
	"foreshadow/forecast"
	"foreshadow/sql/types"
)

func TestUnixTimesCountAsCreationTimes(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	rel := &change.Relation{OID: 7, Schema: "public", Name: "posts", Columns: []change.Column{
		{Name: "createat", TypeOID: 20, TypMod: -1, AttNum: 1}, {Name: "seen", TypeOID: 23, TypMod: -1, AttNum: 2},
		{Name: "update_count", TypeOID: 23, TypMod: -1, AttNum: 3}}}
	first := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	at := func(days int64) string { return strconv.FormatInt(first.Unix()+days*86400, 10) }
	load(t, d, rel, 1, row(at(0)+"000", at(0), "1"), row(at(0)+"500", "0", "2"), row(at(2)+"000", at(1), "3"))
	c, err := d.TimeColumns(t.Context(), 7)
	if err != nil || len(c) != 2 || c[0].Days != 2 || !c[0].First.Equal(first) || c[1].Nulls != 1 || c[0].RowOrder < 0.99 {
		t.Errorf("time columns: %+v, %v; want two in row order, with 2 days and with 1 NULL", c, err)
	}

	start, counts, err := d.DailyCounts(t.Context(), 7, "createat")
	if err != nil || !start.Equal(first.Truncate(24*time.Hour)) || len(counts) != 3 || counts[0] != 2 ||
		counts[2] != 1 {
		t.Errorf("daily counts from %v: %v, %v; want 1 on the third day", start, counts, err)
	}
	u, err := d.ColumnUses(t.Context(), 7, []forecast.ColumnRequest{{Name: "update_count"}}, "createat")
	if err != nil || len(u) != 1 || len(u[0].Daily) != 3 || u[0].Daily[2] != 3 {
		t.Errorf("column uses: %+v, %v; want one with 3 on the third day", u, err)
	}
}

func TestTimeInKeyCountsAsCreationTime(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	first := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for oid, keyAt := range map[uint32]func(ms int64) string{
		types.UUID: func(ms int64) string { return fmt.Sprintf("%08x-%04x-7abc-8def-0123456789ab", ms>>16, ms&0xffff) },
		types.Text: func(ms int64) string { return "c" + strconv.FormatInt(ms, 36) + "0000qzrmn831i7rn" },
	} {
		var rows [][]change.Value
		for i := range 60 {
			rows = append(rows, row(keyAt(first.Add(time.Duration(i)*8*time.Hour).UnixMilli())))
		}
		load(t, d, &change.Relation{OID: oid, Schema: "public", Name: fmt.Sprint("t", oid),
			Columns: []change.Column{{Name: "id", TypeOID: oid, TypMod: -1, AttNum: 1, Key: true}}}, 1, rows...)

		columns, err := d.TimeColumns(t.Context(), oid)
		if name, hasHistory := forecast.CreatedColumn(columns); err != nil || name != "id" || !hasHistory {
			t.Errorf("time columns = %+v, %v; want the key, with a history", columns, err)
		}
		start, counts, err := d.DailyCounts(t.Context(), oid, "id")
		if err != nil || !start.Equal(first.Truncate(24*time.Hour)) || len(counts) != 21 || counts[10] != 3 {
			t.Errorf("daily counts from %v = %v, %v; want 21 days with up to 3 rows", start, counts, err)
		}
	}
}

// The maximum of a deleted row shows whether a scan was reused.
func TestScansOfLargeTablesAreReusedUntilManyRowsChange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, dir)
	defer func() { d.Close() }()

	rel := &change.Relation{OID: 7, Schema: "public", Name: "posts", Columns: []change.Column{
		{Name: "id", TypeOID: 23, TypMod: -1, AttNum: 1, Key: true}, {Name: "created_at", TypeOID: 1184, TypMod: -1, AttNum: 2}}}
	var rows [][]change.Value
	for id := 1; id <= 12_000; id++ {
		rows = append(rows, row(strconv.Itoa(id), "2026-01-01 12:00:00+00"))
	}
	load(t, d, rel, 1, rows...)

	remove := func(from, to int) (changes []change.Change) {
		for id := from; id <= to; id++ {
			changes = append(changes, change.Change{Op: change.Delete, Relation: rel, Before: row(strconv.Itoa(id), "-")})
		}
		return changes
	}
	check := func(step, want string) {
		t.Helper()
		n, err := d.RowCount(t.Context(), 7)
		mustSucceed(t, err)
		_, counts, err := d.DailyCounts(t.Context(), 7, "created_at")
		mustSucceed(t, err)
		uses, err := d.ColumnUses(t.Context(), 7, []forecast.ColumnRequest{{Name: "id"}}, "created_at")
		mustSucceed(t, err)
		u := uses[0]
		got := fmt.Sprintf("%d rows, days %v to %v, maximum %v and %v", n, counts[0], counts[len(counts)-1], u.Max,
			u.Daily[len(u.Daily)-1])
		if got != want {
			t.Errorf("%s: got %s, want %s", step, got, want)
		}
	}

	check("first scan", "12000 rows, days 12000 to 12000, maximum 12000 and 12000")
	put(t, d, 10, remove(12_000, 12_000)...)
	check("one deletion", "11999 rows, days 12000 to 12000, maximum 12000 and 12000")

	mustSucceed(t, d.Close())
	d = start(t, dir)
	if _, err := os.Stat(filepath.Join(dir, scansName)); !os.IsNotExist(err) {
		t.Errorf("%s of an open shadow: %v, want no such file", scansName, err)
	}
	check("restart", "11999 rows, days 12000 to 12000, maximum 12000 and 12000")

	put(t, d, 20, remove(11_988, 11_999)...)
	check("13 deletions", "11987 rows, days 11987 to 11987, maximum 11987 and 11987")
	put(t, d, 30, remove(11_987, 11_987)...)
	mustSucceed(t, d.Erasing().Erase(t.Context(), nil, table.Selection{}, table.Erased{}, func(string) {}))
	check("erasure", "11986 rows, days 11986 to 11986, maximum 11986 and 11986")

	now := time.Now().UTC().Format("2006-01-02 15:04:05.000000+00")
	put(t, d, 40, append(remove(1, 1), change.Change{Op: change.Insert, Relation: rel, After: row("20000", now)})...)
	check("new row", "11986 rows, days 11986 to 1, maximum 20000 and 20000")
}

func TestStoredScansAreReadUnlessDamaged(t *testing.T) {
	t.Parallel()
	stored, err := os.ReadFile("testdata/scans-1.gob")
	mustSucceed(t, err)

	for size, want := range map[int]bool{len(stored): true, len(stored) / 2: false} {
		s, path := statistics.New(nil, nil), filepath.Join(t.TempDir(), scansName)
		mustSucceed(t, os.WriteFile(path, stored[:size], 0o600), s.TakeScans(path), s.SaveScans(path))
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("saving the scans from %d of %d bytes: %v, want a file: %t", size, len(stored), err, want)
		}
	}
}

func TestInfiniteTimesBelongToNoDay(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	rel := &change.Relation{OID: 7, Schema: "public", Name: "visits",
		Columns: []change.Column{{Name: "created_at", TypeOID: 1184, TypMod: -1, AttNum: 1}}}
	load(t, d, rel, 1, row("1969-12-31 23:00:00+00"), row("1970-01-02 00:00:00+00"), row("infinity"), row("-infinity"), row("~"))

	first := time.Date(1969, 12, 31, 0, 0, 0, 0, time.UTC)
	start, counts, err := d.DailyCounts(t.Context(), 7, "created_at")
	if err != nil || !start.Equal(first) || fmt.Sprint(counts) != "[1 0 1]" {
		t.Errorf("daily counts from %v: %v, %v; want [1 0 1] from %v", start, counts, err, first)
	}
	c, err := d.TimeColumns(t.Context(), 7)
	if err != nil || len(c) != 1 || c[0].Nulls != 1 || c[0].Future != 1 || c[0].Days != 2 || !c[0].First.Equal(first.Add(23*time.Hour)) {
		t.Errorf("time columns: %+v, %v; want 1 NULL, 1 future value and 2 days", c, err)
	}
}
