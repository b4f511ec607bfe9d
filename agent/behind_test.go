package agent

import (
	"testing"
	"time"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// TestBehind holds that the change log tells what a restored state lacks, and the rows of that time.
func TestBehind(t *testing.T) {
	t.Parallel()
	db, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir(), MemoryLimit: "1GB", Threads: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	items := &change.Relation{OID: 10, Schema: "public", Name: "items", Identity: change.IdentityDefault,
		Columns: []change.Column{{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1}}}
	begun := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	l, err := db.Load(t.Context(), items, 10, begun, nil)
	if err == nil {
		err = l.Commit()
	}
	if err != nil {
		t.Fatal(err)
	}
	for n, id := range []string{"1", "2", "3", "4"} {
		lsn := history.LSN(20 + 10*n)
		row := []change.Value{{Text: []byte(id), State: change.Set}}
		tx := change.Tx{XID: uint32(n), CommitLSN: lsn, EndLSN: lsn + 1, CommitTime: begun.Add(time.Duration(n) * time.Minute), Last: true,
			Changes: []change.Change{{Op: change.Insert, Relation: items, After: row}}}
		if err := db.Append(t.Context(), []change.Tx{tx}); err != nil {
			t.Fatal(err)
		}
	}
	b, err := shadowHistory{db}.Behind(t.Context(), 30, 1)
	if err != nil {
		t.Fatal(err)
	}
	if b.Count != 2 || b.LastLSN != 50 || b.Last.Sub(b.Restored) != 2*time.Minute || len(b.Transactions) != 1 {
		t.Errorf("%+v", b)
	}
	if x := b.Transactions[0]; x.LSN != 40 || x.XID != 2 || !x.At.Equal(begun.Add(2*time.Minute)) || x.Changes != "1 insert public.items" {
		t.Errorf("%+v", x)
	}
	if b, err = (shadowHistory{db}).Behind(t.Context(), 50, 1); err != nil || b.Count != 0 {
		t.Errorf("nothing is missing: %+v %v", b, err)
	}
	if n, err := (shadowHistory{db}).Counts(t.Context(), 30); err != nil || n[10] != 2 {
		t.Errorf("%v rows: %v", n, err)
	}
}
