package shadow

import (
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

func TestCopyAppliesBacklogAndKeepsReplacedRows(t *testing.T) {
	t.Parallel()
	store, _, _ := storageOf(t)
	o := Options{Dir: t.TempDir(), Threads: 1, Offsite: copyTo(store), Local: time.Minute, Keep: Limit{Age: time.Hour}}
	d, err := Open(t.Context(), o)
	mustSucceed(t, err)
	load(t, d, items(), 10, row("1", "old", "0"))
	d.mu.Lock()
	err = d.tx.run(func() error { return d.tables.journalLost(d.tables.all[10]) })
	d.mu.Unlock()
	mustSucceed(t, err)
	insert := func(at history.LSN, id string) {
		put(t, d, at, change.Change{Op: change.Insert, Relation: items(), After: row(id, "new", "0")})
	}

	insert(15, "2")
	l, err := d.Reserve(t.Context(), 10)
	mustSucceed(t, err)
	insert(20, "3")
	insert(25, "4") // the snapshot does not see this commit
	mustSucceed(t, l.Begin(t.Context(), items(), 30, stamp(30), &table.Filter{LSN: 30, Xmin: 25, Xmax: 25}))
	part, err := l.Part()
	mustSucceed(t, err, part.Row(row("2", "new", "0")), part.Row(row("3", "new", "0")), part.w.Flush())
	insert(40, "5")
	mustSucceed(t, execLocked(d, "CHECKPOINT"), part.Commit(change.Extent{}), d.Expire(t.Context(), stamp(9000)),
		d.Checkpoint(t.Context()), l.Export(t.Context()), l.Commit())

	check := func() {
		t.Helper()
		shows(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: 10}}, "1|old|0")
		versions := source(t, d, history.Ref{OID: 10, Versions: true, Incomplete: func(*sqlerr.Error) {}})
		const want = "1|10|30\n2|30|~\n3|30|~\n4|25|~\n5|40|~"
		if got := ask(t, d, "SELECT id, valid_from_lsn, valid_to_lsn FROM ("+versions+") ORDER BY id"); got != want {
			t.Errorf("versions = %q, want %q", got, want)
		}
	}
	check()
	mustSucceed(t, d.Seal(), o.Offsite.Update(t.Context(), d.archive), d.Offload(t.Context(), stamp(1000)))
	check()

	mustSucceed(t, d.Close(), removeFile(o.Dir, fileName))
	d, err = Open(t.Context(), o)
	mustSucceed(t, err)
	defer d.Close()
	check()
}
