package shadow

import (
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/types"
)

func TestChangedAgeFindsOldestChangedRow(t *testing.T) {
	t.Parallel()
	d, rel := start(t, t.TempDir()), items()
	rel.Columns[1].Name, rel.Columns[1].TypeOID = "created", types.Date
	load(t, d, rel, 10, row("1", "2020-01-01", "1"), row("2", "2025-12-22", "2"), row("3", "2025-12-30", "3"))
	put(t, d, 20, change.Change{Op: change.Delete, Relation: rel, Before: row("2", "-", "-")})
	put(t, d, 30, change.Change{Op: change.Update, Relation: rel, After: row("3", "2025-12-30", "4")})
	for since, want := range map[time.Time]int{stamp(0).AddDate(-1, 0, 0): 10, stamp(25): 2, stamp(30): 0} {
		changed, watched, err := d.ChangedAge(t.Context(), rel.OID, "created", since)
		if err != nil || int(changed.Hours()/24) != want || watched < time.Since(stamp(0))-time.Hour {
			t.Errorf("since %s: changed after %s, watched for %s, %v; want %d days", since, changed, watched, err, want)
		}
	}
}
