package table

import (
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Between two polls of which only the later shows the table, the name resolves to none.
func TestNameResolvesToPartitionedTableOfItsTime(t *testing.T) {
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
			t.Errorf("the poll at %d shows no change, want one", look.at)
		}
		if _, news = p.See(all, mark(look.at), mark(look.at+1)); news {
			t.Errorf("a repeated poll at %d shows a change, want none", look.at)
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
				t.Errorf("OID of the name at %d = %d, want %d", at, got, want)
			}
		}
	}

	if got, err := p.named("public", "p", history.AsOf{}); got != 3 || err != nil {
		t.Errorf("now the name stands for %d, %v; want 3", got, err)
	}
	if had := p.Had("public", "p"); len(had) != 3 {
		t.Errorf("%v had the name, want 3", had)
	}
}
