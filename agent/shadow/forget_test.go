package shadow

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

func TestExpiredDroppedTablesLeaveNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := Options{Dir: dir, Keep: Limit{Age: 20 * time.Second}, Seal: time.Hour}
	d, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}

	kept := items()
	kept.OID, kept.Name = 12, "kept"
	staging, wide := items(), numbers
	staging.OID, staging.Name = 11, "staging"
	wide.Columns = append(numbers.Columns[:2:2], change.Column{Name: "w", TypeOID: types.Int8, TypMod: -1, AttNum: 3})
	load(t, d, &numbers, 1)
	load(t, d, items(), 1, row("1", "a", "1"))
	load(t, d, kept, 1, row("9", "k", "9"))
	if err := d.Place(t.Context(), map[uint32][]uint32{10: {99}, 12: {99}}, table.Mark{LSN: 2, Time: stamp(2)},
		table.Mark{}); err != nil {
		t.Fatal(err)
	}

	put(t, d, 10, change.Change{Op: change.Insert, Relation: items(), After: row("2", "b", "2")},
		change.Change{Op: change.Insert, Relation: staging, After: row("1", "never copied", "1")})
	put(t, d, 20, change.Change{Op: change.Insert, Relation: &wide, After: row("1", "1", "1")})
	if err := errors.Join(d.Checkpoint(t.Context()), d.Drop(t.Context(), 10, table.Mark{LSN: 20, Time: stamp(20)}), d.Drop(t.Context(), 11, table.Mark{LSN: 20, Time: stamp(20)})); err != nil {
		t.Fatal(err)
	}

	put(t, d, 30, change.Change{Op: change.Insert, Relation: &wide, After: row("2", "2", "2")})
	put(t, d, 60, change.Change{Op: change.Insert, Relation: &wide, After: row("3", "3", "3")})
	check := func(when string) {
		t.Helper()
		for what, sql := range map[string]string{
			"tables": "SELECT count(*) FROM duckdb_tables() WHERE table_name LIKE '%10\\_%' ESCAPE '\\'",
			"shapes": "SELECT count(*) FROM shapes WHERE oid IN (10, 11)",
			"log":    "SELECT count(*) FROM log WHERE oid IN (10, 11)"} {
			if got := ask(t, d, sql); got != "0" {
				t.Errorf("%s: %s in %s; want 0", when, got, what)
			}
		}
		shows(t, d, history.Ref{OID: 99}, "9|k|9")
		for _, at := range []history.AsOf{{LSN: 15}, {Time: stamp(15)}} {
			if sql, err := d.Source(t.Context(), history.Ref{OID: 99, AsOf: at}); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
				t.Errorf("%s: the partitioned table shows a part of what it had: %s, %v", when, ask(t, d, sql), err)
			}
		}
		shows(t, d, history.Ref{OID: 7}, "1|1|1", "2|2|2", "3|3|3")
		shows(t, d, history.Ref{OID: 7, AsOf: history.AsOf{LSN: 50}}, "1|1|1", "2|2|2")
	}

	reopen := func() {
		t.Helper()
		if err := errors.Join(d.Close(), os.Remove(filepath.Join(dir, fileName))); err != nil {
			t.Fatal(err)
		}
		if d, err = Open(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}

	for range 2 { // what is gone does not hold up the next round
		if err := d.Expire(t.Context(), stamp(65)); err != nil {
			t.Fatal(err)
		}
	}

	check("expired")
	reopen() // from the checkpoint, which has all of them, and segments
	check("rebuilt")
	again := items()
	again.Name, again.Columns = "again", again.Columns[:2]
	put(t, d, 70, change.Change{Op: change.Insert, Relation: again, After: row("5", "new")})
	load(t, d, again, 80, row("5", "new"))
	reopen()
	shows(t, d, history.Ref{OID: 10}, "5|new")
	if err := d.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}

	for name := range d.archive.Manifest().Checkpoint.Tables {
		if strings.Contains(name, "11_") || strings.HasSuffix(name, "7_1") {
			t.Errorf("the checkpoint has %s", name)
		}
	}
	reopen()
	defer d.Close()
	shows(t, d, history.Ref{OID: 10}, "5|new")
	shows(t, d, history.Ref{OID: 7, AsOf: history.AsOf{LSN: 50}}, "1|1|1", "2|2|2")
}

func TestWrongClocksNeitherExpireNorMisplaceHistory(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	d.options.Keep = Limit{Age: 24 * time.Hour}
	load(t, d, items(), 10)
	day := func(n int) time.Time { return stamp(0).AddDate(0, 0, n) }
	for i, at := range []time.Time{day(1), day(40_000), day(2), day(3), day(-9000), day(4)} {
		lsn := history.LSN(20 + 10*i)
		tx := change.Tx{XID: uint32(lsn), CommitLSN: lsn, EndLSN: lsn + 1, CommitTime: at, Last: true,
			Changes: []change.Change{{Op: change.Insert, Relation: items(), After: row("1", "~", "~")}}}
		if err := d.Append(t.Context(), []change.Tx{tx}); err != nil {
			t.Fatal(err)
		}
	}

	for n, want := range map[int]history.LSN{1: 20, 2: 40, 3: 60, 4: 70} { // the one at 60 came between day 3 and day 4
		if m, err := table.LastCommit(d.file.read, day(n)); err != nil || m.LSN != want || !m.Time.Equal(day(n)) {
			t.Errorf("on day %d the last commit is %d of %s (%v), want %d", n, m.LSN, m.Time, err, want)
		}
	}
	if m, err := table.LastCommit(d.file.read, day(0)); err != nil || m.LSN != 0 {
		t.Errorf("last commit before all commits = %d, %v; want 0", m.LSN, err)
	}
	if at := d.retention.boundedNow(); at.Before(day(4)) || at.After(day(5)) {
		t.Errorf("the last commit was on day 4, and it counts as %s", at)
	}

	d.CatalogPolled(table.Mark{LSN: 71, Time: day(6)})
	if at := d.retention.boundedNow(); !at.Equal(day(6)) {
		t.Errorf("the catalog was seen on day 6, and it counts as %s", at)
	}
	if err := d.Expire(t.Context(), day(4)); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, d, "SELECT string_agg(lsn, ' ' ORDER BY lsn) FROM log"); got != "70" {
		t.Errorf("the log has %s, want 70", got)
	}
}

func TestLateCommitTimeHidesNoLaterCommit(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10)
	clock := func(hour, minute int) time.Time { return time.Date(2026, 1, 1, hour, minute, 0, 0, time.UTC) }
	for i, at := range []time.Time{clock(10, 0), clock(12, 0), clock(10, 2), clock(11, 0), clock(12, 30)} {
		lsn := history.LSN(20 + 10*i)
		rows := []change.Change{{Op: change.Insert, Relation: items(), After: row("1", "~", "~")},
			{Op: change.Insert, Relation: items(), After: row("2", "~", "~")}}
		if err := d.Append(t.Context(), []change.Tx{{XID: uint32(lsn), CommitLSN: lsn, EndLSN: lsn + 1, CommitTime: at,
			Last: true, Changes: rows[:1+i%2]}}); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		at         time.Time
		last, sure history.LSN
	}{{clock(9, 0), 0, 0}, {clock(10, 1), 20, 20}, {clock(11, 30), 50, 20}, {clock(12, 10), 50, 50}, {clock(13, 0), 60, 60}} {
		last, err := table.LastCommit(d.file.read, c.at)
		sure, err2 := table.SurelyCommitted(d.file.read, c.at)
		if last.LSN != c.last || sure.LSN != c.sure || err != nil || err2 != nil {
			t.Errorf("at %s the last commit is %d (%v), want %d; surely %d (%v), want %d", c.at, last.LSN, err, c.last, sure.LSN,
				err2, c.sure)
		}
	}
}

func TestHistoryOfUncapturedTableExpires(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := Options{Dir: dir, Keep: Limit{Age: 20 * time.Second}, Seal: time.Hour}
	d, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}

	published := func(key string) {
		t.Helper()
		if _, err := d.Published(t.Context(), map[uint32]change.Member{10: {Key: key}}); err != nil {
			t.Fatal(err)
		}
	}

	published("in")
	load(t, d, items(), 1, row("1", "a", "1"), row("2", "b", "2"))
	load(t, d, &numbers, 1)
	put(t, d, 10, change.Change{Op: change.Update, Relation: items(), After: row("1", "c", "3")})
	put(t, d, 50) // a transaction without changes counts, and no segment has it
	d.CatalogPolled(table.Mark{LSN: 50, Time: stamp(50)})
	published("")
	put(t, d, 60, change.Change{Op: change.Insert, Relation: &numbers, After: row("60", "0")})
	check := func(when string, readable bool, rows, changes string) {
		t.Helper()
		if err := errors.Join(d.Close(), os.Remove(filepath.Join(dir, fileName))); err != nil {
			t.Fatal(err)
		}
		if d, err = Open(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		sql, err := d.Source(t.Context(), history.Ref{OID: 10, AsOf: history.AsOf{LSN: 50}})
		if (err == nil) != readable || readable && ask(t, d, "SELECT count(*) FROM ("+sql+")") != "2" {
			t.Errorf("%s: as of the last known commit: %s, %v; want 2 readable rows: %t", when, sql, err, readable)
		}
		if got := ask(t, d, "SELECT (SELECT count(*) FROM b10_1) + (SELECT count(*) FROM h10_1)"); got != rows {
			t.Errorf("%s: %s rows and versions, want %s", when, got, rows)
		}
		if got := ask(t, d, "SELECT count(*) FROM log WHERE oid = 10"); got != changes {
			t.Errorf("%s: %s changes, want %s", when, got, changes)
		}
	}

	check("before", true, "3", "1")
	for _, c := range []struct {
		when          string
		now           history.LSN
		readable      bool
		rows, changes string
	}{{"while its last rows are young", 75, true, "2", "0"}, {"later", 85, false, "0", "0"}} {
		if err := d.Expire(t.Context(), stamp(c.now)); err != nil {
			t.Fatal(err)
		}
		check(c.when, c.readable, c.rows, c.changes)
	}

	if _, err := d.Source(t.Context(), history.Ref{OID: 10, AsOf: history.AsOf{LSN: 70}}); sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("reading after the loss: %v; want SQLSTATE %s", err, sqlerr.ObjectNotInState)
	}
	published("again")
	load(t, d, items(), 100, row("1", "d", "4"))
	defer d.Close()
	shows(t, d, history.Ref{OID: 10}, "1|d|4")
	if _, err := d.Source(t.Context(), history.Ref{OID: 10, AsOf: history.AsOf{LSN: 70}}); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		t.Errorf("before the copy: %v; want SQLSTATE %s", err, sqlerr.SnapshotTooOld)
	}
}

func TestUncompactedRowsExpire(t *testing.T) {
	t.Parallel()
	d, err := Open(t.Context(), Options{Dir: t.TempDir(), Keep: Limit{Age: 20 * time.Second}, Seal: time.Hour, Direct: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	load(t, d, items(), 1, row("1", "gone", "1"), row("2", "b", "2"), row("3", "c", "3"))
	put(t, d, 10, change.Change{Op: change.Delete, Relation: items(), Before: row("1", "-", "-")})
	put(t, d, 50, change.Change{Op: change.Delete, Relation: items(), Before: row("2", "-", "-")})
	if err := errors.Join(d.Expire(t.Context(), stamp(65)), d.Checkpoint(t.Context())); err != nil {
		t.Fatal(err)
	}
	past := d.archive.Manifest().Checkpoint.Tables["h10_1"]
	compactItems(t, d)
	for where, from := range map[string]string{"history": "h10_1", "checkpoint": d.archive.Parquet(past)} {
		if got := ask(t, d, "SELECT string_agg(c1, ' ') FROM "+from); got != "b" {
			t.Errorf("the %s has %s, want b", where, got)
		}
	}
}

func TestExpiredDataLeavesSegmentsAtMostDaily(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := Options{Dir: dir, KeepTables: map[string]Limit{"public.items": {Age: 20 * time.Second}}, Seal: time.Hour}
	d, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	load(t, d, items(), 1)
	load(t, d, &numbers, 1)

	// made says when files were last rid of what had expired, once a checkpoint that is due for that is made
	made := func(due bool) (at time.Time) {
		t.Helper()
		if err := d.Seal(); err != nil {
			t.Fatal(err)
		}
		before := d.archive.Manifest().Checkpoint
		d.archive.CheckpointIfDue(t.Context())
		pacetest.Eventually(t, "a due checkpoint is written", func() bool {
			return !due || d.archive.Manifest().Checkpoint != before
		})
		if now := d.archive.Manifest().Checkpoint; now != nil {
			at = now.PurgedAt
		}
		return at
	}

	holding := func(text string) (files int) {
		t.Helper()
		for _, f := range d.archive.Manifest().Files() {
			if ask(t, d, "SELECT count(*) > 0 FROM "+d.archive.Parquet(f)+" t WHERE t::VARCHAR LIKE '%"+text+"%'") == "true" {
				files++
			}
		}
		return files
	}

	for n := range 20 {
		put(t, d, history.LSN(10+n), change.Change{Op: change.Insert, Relation: &numbers, After: row(strconv.Itoa(n), "0")})
	}
	if at := made(false); !at.IsZero() {
		t.Error("a checkpoint was made although nothing had expired")
	}

	for i, address := range []string{"Elm Street", "Oak Street"} {
		lsn := history.LSN(100 * (i + 1))
		put(t, d, lsn, change.Change{Op: change.Insert, Relation: items(), After: row("1", address, "1")})
		put(t, d, lsn+1, change.Change{Op: change.Delete, Relation: items(), Before: row("1", "-", "-")})
		if err := d.Checkpoint(t.Context()); err != nil { // its log goes on in the next one, since most of it is kept
			t.Fatal(err)
		}
		if err := d.Expire(t.Context(), stamp(lsn+50)); err != nil {
			t.Fatal(err)
		}

		if err := errors.Join(d.Close(), os.Remove(filepath.Join(dir, fileName))); err != nil {
			t.Fatal(err)
		}
		if d, err = Open(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		if holding(address) == 0 {
			t.Errorf("no file has %s", address)
		}

		if i > 0 {
			last := d.archive.Manifest().Checkpoint.PurgedAt
			if at := made(false); !at.Equal(last) {
				t.Error("there was another checkpoint on the same day")
			}
			d.archive.Manifest().Checkpoint.PurgedAt = last.AddDate(0, 0, -1)
		}
		made(true)
		if n := holding(address); n > 0 {
			t.Errorf("%d files have %s, want none", n, address)
		}
	}

	if got := ask(t, d, "SELECT count(*) FROM log"); got != "20" {
		t.Errorf("the log has %s changes, want 20", got)
	}
	if err := errors.Join(d.Close(), os.Remove(filepath.Join(dir, fileName))); err != nil {
		t.Fatal(err)
	}
	if d, err = Open(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if got := ask(t, d, "SELECT count(*) FROM log"); got != "20" {
		t.Errorf("rebuilt, the log has %s changes; want 20", got)
	}
}
