package table

import (
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// TestParents holds that a name stands for the partitioned table that had it at a time, and for none between two looks at the catalog of which only the
// later one shows it.
func TestParents(t *testing.T) {
	t.Parallel()
	mark := func(n int) Mark { return Mark{LSN: history.LSN(n), Time: time.Unix(int64(n), 0)} }
	var p Parents
	for _, look := range []struct {
		at    int
		names map[uint32]string
	}{
		{10, map[uint32]string{1: "p"}},
		{20, map[uint32]string{1: "p", 2: "next"}},
		{30, map[uint32]string{1: "old", 2: "p"}},
		{40, map[uint32]string{1: "old"}},
		{50, map[uint32]string{1: "old", 3: "p"}},
	} {
		var all []change.Relation
		for oid, name := range look.names {
			all = append(all, change.Relation{OID: oid, Schema: "public", Name: name})
		}
		var news bool
		if p, news = p.See(all, mark(look.at-5), mark(look.at)); !news {
			t.Errorf("the look at %d is no news", look.at)
		}
		if _, news = p.See(all, mark(look.at), mark(look.at+1)); news {
			t.Errorf("another look at %d is news", look.at)
		}
	}

	const unknown = 99
	for at, want := range map[int]uint32{1: 1, 24: 1, 27: unknown, 30: 2, 34: 2, 37: unknown, 42: 0, 47: unknown, 50: 3, 60: 3} {
		for _, a := range []history.AsOf{{LSN: history.LSN(at)}, {Time: time.Unix(int64(at), 0)}} {
			got, err := p.named("public", "p", a)
			if sqlerr.Code(err) == sqlerr.SnapshotTooOld {
				got = unknown
			}
			if got != want {
				t.Errorf("at %d the name stood for %d, not %d", at, got, want)
			}
		}
	}

	if got, err := p.named("public", "p", history.AsOf{}); got != 3 || err != nil {
		t.Errorf("now the name stands for %d, %v", got, err)
	}
	if had := p.Had("public", "p"); len(had) != 3 {
		t.Errorf("%v had the name", had)
	}
}
