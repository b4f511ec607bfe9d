package ingest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// known is the state of table acc that must stay readable through whatever happens to the primary.
type known struct {
	at   history.LSN
	rows []string
}

const accSchema = "CREATE TABLE acc (id int PRIMARY KEY, v int); INSERT INTO acc SELECT g, g FROM generate_series(1, 100) g; CREATE TABLE beat (n bigint PRIMARY KEY)"

func (a *agent) remember() known {
	a.t.Helper()
	a.awaitEqual("acc")
	return known{a.catchUp(), a.primary("acc")}
}

// checkHistory checks that a known state can be read.
func (a *agent) checkHistory(k known) {
	a.t.Helper()
	got, err := a.shadowed(a.oid("acc"), k.at)
	if err != nil {
		a.t.Error(err)
	} else if d := differ(got, k.rows); d != "" {
		a.t.Errorf("as of %s: %s", k.at, d)
	}
}

// text asks the shadow's own tables for one text.
func (a *agent) text(sql string) string {
	a.t.Helper()
	rows, err := a.store.Query(a.t.Context(), history.Query{SQL: sql})
	if err != nil {
		a.t.Fatal(err)
	}
	defer rows.Close()
	b, err := rows.Next(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}
	return string(b.Columns[0].Bytes[0])
}

// gaps lists why something was missed.
func (a *agent) gaps() []string {
	a.t.Helper()
	return strings.FieldsFunc(a.text("SELECT coalesce(string_agg(reason, '\n' ORDER BY from_lsn), '') FROM gaps WHERE relation IS NULL"), func(r rune) bool { return r == '\n' })
}

// checkNoGaps checks that capture has no gap.
func (a *agent) checkNoGaps() {
	a.t.Helper()
	if g := a.gaps(); len(g) != 0 {
		a.t.Errorf("gaps: %q; want none", g)
	}
}

func TestSlotOverWALBudgetIsDropped(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "min_wal_size=32MB")
	pg.Exec(t, "postgres", accSchema)
	a := runWith(t, pg, t.TempDir(), 48<<20)
	before := a.remember()
	c := hold(t, pg)
	for i := range 5 {
		pg.Exec(t, "postgres", "UPDATE acc SET v = v + 1; SELECT pg_switch_wal()")
		if i == 2 {
			pacetest.Eventually(t, "a warning is given", func() bool { return a.in.Status().Warning != "" })
		}
	}

	pacetest.Eventually(t, "the slot is given up", func() bool {
		return pg.Query(t, "postgres", "SELECT count(*)::text FROM pg_replication_slots WHERE confirmed_flush_lsn IS NOT NULL AND pg_current_wal_lsn() - restart_lsn > 50000000")[0][0] == "0"
	})
	if _, err := c.Exec(t.Context(), "COMMIT"); err != nil {
		t.Fatal(err)
	}
	pacetest.Eventually(t, "the gap is recorded", func() bool { return len(a.gaps()) > 0 })
	pg.Exec(t, "postgres", "DELETE FROM acc WHERE id > 50")
	a.catchUp()
	a.awaitEqual("acc")
	a.checkHistory(before)
	if g := a.gaps(); !strings.Contains(g[0], "more than the budget of 48 MB") {
		t.Errorf("gaps: %q; want a mention of %q", g, "more than the budget of 48 MB")
	}
}

func TestRestartedAgentCatchesUpDespiteWALBudget(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "min_wal_size=32MB")
	pg.Exec(t, "postgres", accSchema)
	dir := t.TempDir()
	a := runWith(t, pg, dir, 48<<20)
	a.catchUp()
	a.stop()
	for range 6 {
		pg.Exec(t, "postgres", "UPDATE acc SET v = v + 1; SELECT pg_switch_wal()")
	}
	a = runWith(t, pg, dir, 48<<20)
	a.catchUp()
	pacetest.Eventually(t, "the primary lets its log go", func() bool {
		pg.Exec(t, "postgres", "CHECKPOINT")
		kept := a.in.Status().Retained
		return kept > 0 && kept < 48<<20
	})
	a.awaitEqual("acc")
	a.checkNoGaps()
}

// shelve stops a server, keeps a copy of its files and starts it again.
func shelve(t *testing.T, pg *pgtest.Server) string {
	t.Helper()
	to := filepath.Join(pgtest.Dir(t), "shelf")
	if err := pg.Stop(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("cp", "-a", pg.Dir(), to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := pg.Server.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return to
}

// owner is the numeric owner of a file.
func owner(t *testing.T, path string) string {
	t.Helper()
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(int(st.Uid))
}

// restore kills a server and starts it from files that were kept, as a standby that is promoted if asked for.
func restore(t *testing.T, pg *pgtest.Server, from string, promoted bool) {
	t.Helper()
	if err := pg.Server.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(pg.Dir()); err != nil {
		t.Fatal(err)
	}

	if out, err := exec.Command("cp", "-a", from, pg.Dir()).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if promoted {
		if out, err := exec.Command("install", "-m", "600", "--owner="+owner(t, pg.Dir()), "/dev/null", filepath.Join(pg.Dir(), "standby.signal")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := pg.Server.Start(ctx); err != nil {
		t.Fatal(err)
	}
	if promoted {
		pg.Query(t, "postgres", "SELECT pg_promote()::text")
	}
}

// A new table with the OID of a lost one must show nothing of it.
func TestRewoundPrimaryIsCopiedAgainAndHistoryKept(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		promoted bool
		reason   string
	}{{"restored from a backup", false, "the primary's WAL ends at"}, {"promoted too early", true, "the promoted primary lacks"}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			pg := pgtest.Start(t)
			pg.Exec(t, "postgres", accSchema)
			dir := t.TempDir()
			a := run(t, pg, dir)
			first := a.remember()
			a.stop()
			shelf := shelve(t, pg)
			a = run(t, pg, dir)
			for range 20 {
				pg.Exec(t, "postgres", "UPDATE acc SET v = v + 1; INSERT INTO acc SELECT max(id) + 1, 0 FROM acc")
			}

			pg.Exec(t, "postgres", "CREATE TABLE salaries (id int PRIMARY KEY); CREATE TABLE bonuses (id int); INSERT INTO salaries VALUES (1); INSERT INTO bonuses VALUES (1)")
			a.awaitEqual("salaries")
			a.awaitEqual("bonuses")
			pg.Exec(t, "postgres", "INSERT INTO salaries VALUES (2); INSERT INTO bonuses VALUES (2)")
			salaries, bonuses := a.oid("salaries"), a.oid("bonuses")
			lost := a.remember()
			restore(t, pg, shelf, c.promoted)
			a.conn = nil
			pg.Exec(t, "postgres", "CREATE TABLE news (id int PRIMARY KEY); CREATE TABLE parts (id int) PARTITION BY LIST (id)")
			if n, p := a.oid("news"), a.oid("parts"); n != salaries || p != bonuses {
				t.Fatalf("the new tables have numbers %d and %d, not %d and %d", n, p, salaries, bonuses)
			}

			pg.Exec(t, "postgres", "UPDATE acc SET v = -1 WHERE id < 10")
			pacetest.Eventually(t, "the gap is recorded", func() bool { return len(a.gaps()) > 0 })
			a.catchUp()
			a.awaitEqual("acc")
			a.checkHistory(first)
			a.checkHistory(lost)
			a.awaitEqual("news")
			if rows, err := a.shadowed(salaries, lost.at); err == nil {
				t.Errorf("the new table shows %q of the lost one", rows)
			}

			a.checkChangesHidden(salaries, bonuses)
			pg.Exec(t, "postgres", "DELETE FROM acc WHERE id = 1")
			after := a.remember()
			if after.at <= lost.at {
				t.Errorf("the position went back from %s to %s", lost.at, after.at)
			}
			if g := a.gaps(); len(g) != 1 || !strings.Contains(g[0], c.reason) || !strings.Contains(g[0], "raised by") {
				t.Errorf("gaps: %q; want one with %q and the offset", g, c.reason)
			}

			a.lostCommits(first.at, lost.at, c.promoted)
			a.stop()
			a = run(t, pg, dir) // the raised positions are remembered
			a.lostCommits(first.at, lost.at, c.promoted)
			pg.Exec(t, "postgres", "UPDATE acc SET v = 5 WHERE id = 2")
			a.catchUp()
			a.awaitEqual("acc")
			a.checkHistory(after)
			if g := a.gaps(); len(g) != 1 {
				t.Errorf("gaps after a restart: %q; want 1", g)
			}
		})
	}
}

// lostCommits requires that the gap covers all commits after kept, up to lost, and that an LSN is never read on the
// wrong branch of the WAL.
func (a *agent) lostCommits(kept, lost history.LSN, exact bool) {
	a.t.Helper()
	want := a.text(fmt.Sprintf("SELECT count(DISTINCT lsn)::VARCHAR FROM log WHERE lsn > %d AND lsn <= %d", kept, lost))
	got := a.text("SELECT count(DISTINCT lsn)::VARCHAR FROM log, gaps WHERE relation IS NULL AND lsn > from_lsn AND lsn < to_lsn")
	missed := a.text(fmt.Sprintf("SELECT count(*)::VARCHAR FROM log, gaps WHERE relation IS NULL AND lsn > %d AND lsn <= from_lsn", kept))
	if exact && got != want || missed != "0" || want == "0" {
		a.t.Errorf("the gap covers %s commits and misses %s changes, want %s commits", got, missed, want)
	}
	if g := a.gaps(); exact == strings.Contains(g[0], "may also cover") {
		a.t.Errorf("exact is %t, and the reason is %q", exact, g)
	}

	if g := a.gaps(); exact && !strings.HasPrefix(g[0], "the primary lost "+want+" of") || a.store.Figures().LastLoss().IsZero() {
		a.t.Errorf("the loss of %s commits is not recorded: %q", want, g)
	}
	if n := a.text("SELECT count(*)::VARCHAR FROM gaps WHERE reason LIKE '%changes are in the log'"); n != "0" {
		a.t.Errorf("%s gaps of tables claim that their changes are in the log", n)
	}
	if at, err := a.store.Moment(a.t.Context(), history.AsOf{LSN: lost}); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		a.t.Errorf("the LSN of a lost commit is read as %s: %v; want SQLSTATE %s", at.LSN, err, sqlerr.SnapshotTooOld)
	}

	later := lost + 1<<30
	if at, err := a.store.Moment(a.t.Context(), history.AsOf{LSN: later}); err != nil || at.LSN != later+history.BranchSize {
		a.t.Errorf("%s of the new primary is read as %s: %v; want %v", later, at.LSN, err, later+history.BranchSize)
	}
	log, err := a.store.Source(a.t.Context(), history.Ref{Name: "change_log"})
	if err != nil {
		a.t.Fatal(err)
	}
	offsets := a.text("SELECT string_agg(DISTINCT lsn - primary_lsn, ' ' ORDER BY lsn - primary_lsn) FROM (" + log + ")")
	if want := fmt.Sprintf("0 %d", history.BranchSize); offsets != want {
		a.t.Errorf("lsn and primary_lsn differ by %s, want %s", offsets, want)
	}
}

// checkChangesHidden requires that who may read tables sees no changes of others, which had their numbers before.
func (a *agent) checkChangesHidden(oids ...uint32) {
	a.t.Helper()
	log, err := a.store.Source(a.t.Context(), history.Ref{Name: "foreshadow.change_log", Readable: oids})
	if err != nil {
		a.t.Fatal(err)
	}
	if n := a.text("SELECT count(*)::VARCHAR FROM (" + log + ")"); n != "0" {
		a.t.Errorf("who may read the new tables sees %s changes of the lost ones", n)
	}
}

func TestPromotionWithSlotAndAllCommitsLeavesNoGap(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", accSchema)
	dir := t.TempDir()
	a := run(t, pg, dir)
	first := a.remember()
	a.stop()
	shelf := shelve(t, pg)
	restore(t, pg, shelf, true)
	pg.Exec(t, "postgres", "UPDATE acc SET v = -1 WHERE id < 10")
	a = run(t, pg, dir)
	a.catchUp()
	a.awaitEqual("acc")
	a.checkHistory(first)
	a.checkNoGaps()
	if n := a.timeline(); n != 2 {
		t.Errorf("timeline %d is followed, want 2", n)
	}

	second := a.remember()
	a.stop()
	restore(t, pg, shelf, false)
	a = run(t, pg, dir)
	a.catchUp()
	a.awaitEqual("acc")
	a.checkHistory(second)
	if g := a.gaps(); len(g) != 1 || !strings.Contains(g[0], "the primary is on timeline 1, which does not come from timeline 2") {
		t.Errorf("gaps after the primary was put back to timeline 1: %q", g)
	}
}
