package agent

import (
	"testing"
	"time"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// TestInstanceOfQuietPrimary holds that an instance can be built as of a time at which nothing but the first copy was
// known, and not as of one before it.
func TestInstanceOfQuietPrimary(t *testing.T) {
	t.Parallel()
	db, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir(), MemoryLimit: "1GB", Threads: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	items := &change.Relation{OID: 10, Schema: "public", Name: "items", Identity: change.IdentityDefault,
		Columns: []change.Column{{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1}}}
	copied := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	l, err := db.Load(t.Context(), items, 10, copied, nil)
	if err == nil {
		err = l.Commit()
	}
	if err != nil {
		t.Fatal(err)
	}
	store := Store{db, nil}
	if lsn, err := store.LSNAt(t.Context(), copied.Add(time.Minute)); lsn != 10 || err != nil {
		t.Errorf("after the copy: position %s, %v", lsn, err)
	}
	if lsn, err := store.LSNAt(t.Context(), copied.Add(-time.Minute)); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		t.Errorf("before the copy: position %s, %v", lsn, err)
	}
}
