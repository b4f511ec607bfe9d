package inputs

import (
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"foreshadow/agent/rehearsal/advise"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

func TestUpdatesAreCountedByChangedColumns(t *testing.T) {
	t.Parallel()
	db, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir(), MemoryLimit: "1GB", Threads: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	items := &change.Relation{OID: 10, Schema: "public", Name: "items", Identity: change.IdentityDefault, Columns: []change.Column{
		{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1},
		{Name: "State", TypeOID: types.Int4, TypMod: -1, AttNum: 2}, {Name: "hits", TypeOID: types.Int4, TypMod: -1, AttNum: 3}}}
	begun := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	l, err := db.Load(t.Context(), items, 10, begun, nil)
	if err == nil {
		err = l.Commit()
	}
	if err != nil {
		t.Fatal(err)
	}

	for n, digits := range []string{"100", "200", "300", "110", "111", "112"} {
		c := change.Change{Op: change.Insert, Relation: items}
		if n > 2 {
			c.Op = change.Update
		}
		for _, d := range []byte(digits) {
			c.After = append(c.After, change.Value{Text: []byte{d}, State: change.Set})
		}
		lsn := history.LSN(20 + 10*n)
		if err := db.Append(t.Context(), []change.Tx{{XID: uint32(n), CommitLSN: lsn, EndLSN: lsn + 1, Last: true,
			CommitTime: begun.Add(time.Duration(n) * time.Hour), Changes: []change.Change{c}}}); err != nil {
			t.Fatal(err)
		}
	}

	const hour = 3600.0
	for after, want := range map[time.Duration][]advise.Write{
		10 * time.Hour: {{PerSecond: 2 / (10 * hour)}, {Changed: []string{"State"}, PerSecond: 1 / (10 * hour)},
			{Insert: true, PerSecond: 2 / (10 * hour)}}, // the period begins with the first row
		53 * time.Hour / 2: {{PerSecond: 2 / (24 * hour)}, {Changed: []string{"State"}, PerSecond: 1 / (24 * hour)}},
	} {
		got, err := shadowHistory{db}.writes(t.Context(), "public.items", []string{"id", "State"}, begun.Add(after))
		if diff := gocmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("writes after %v (-want +got): %v\n%s", after, err, diff)
		}
	}
}
