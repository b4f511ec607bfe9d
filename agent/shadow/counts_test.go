package shadow

import (
	"strconv"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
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
