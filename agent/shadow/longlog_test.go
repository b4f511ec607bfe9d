package shadow

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/forecast"
	"foreshadow/sql/history"
)

func TestTimeBoundsDoNotChangeRowsOfViews(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10)
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	var expected []forecast.Expectation
	for minute := range 8 {
		expected = append(expected, forecast.Expectation{OID: items().OID, Bucket: noon.Add(time.Duration(minute) * time.Minute),
			RunID: 1, Expected: 3, Lo: 1, Hi: 5})
	}

	if err := d.SaveExpectations(t.Context(), expected); err != nil {
		t.Fatal(err)
	}
	fillLog(t, d, fmt.Sprintf("SELECT i, %d + i * 10000000 AS t FROM range(40) r(i) WHERE i // 6 <> 3", noon.UnixMicro()))
	at := func(seconds int) string {
		return fmt.Sprintf("make_timestamptz(%d)", noon.Add(time.Duration(seconds)*time.Second).UnixMicro())
	}
	for view, column := range map[string]string{"change_log": "commit_time", "change_profile": "bucket"} {
		for _, w := range []history.Within{{Since: at(50), Until: at(120)}, {Since: at(60), Until: at(60)},
			{Since: at(119), Until: at(241)}, {Since: "'-infinity'::TIMESTAMPTZ", Until: "'infinity'::TIMESTAMPTZ"}} {
			sql := "FROM (%s) WHERE " + column + " BETWEEN " + w.Since + " AND " + w.Until + " AND surprise > 0 ORDER BY ALL"
			want := ask(t, d, fmt.Sprintf(sql, source(t, d, history.Ref{Name: view})))
			if got := ask(t, d, fmt.Sprintf(sql, source(t, d, history.Ref{Name: view, Within: w}))); got != want || want == "" {
				t.Errorf("%s within %v:\n%s\nwant\n%s", view, w, got, want)
			}
		}
	}

	d.mu.Lock() // the last row group has no rows left
	err := d.file.w.ExecAlone("CHECKPOINT; INSERT INTO changes (lsn, commit_time) VALUES (500, NULL), (501, now()); " +
		"DELETE FROM changes WHERE lsn >= 500")
	d.mu.Unlock()

	profile := source(t, d, history.Ref{Name: "change_profile"})
	if got := ask(t, d, "SELECT count(expected) FROM ("+profile+")"); err != nil || got != "7" {
		t.Errorf("something was expected of %s minutes up to the last change: %v", got, err)
	}
	for want, unread := range map[string][]string{"34|34": {"forecast_run"}, "34|0": {"forecast_run", "surprise"}} {
		log := source(t, d, history.Ref{Name: "change_log", Unread: unread})
		if got := ask(t, d, "SELECT count(*), count(surprise) FROM ("+log+")"); got != want {
			t.Errorf("without %v the log has %s, want %s", unread, got, want)
		}
	}
}

// fillLog adds commits to the log: one at position 100 + i for each row of a SELECT, at its microsecond t.
func fillLog(t *testing.T, d *DB, commits string) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.file.w.Exec(fmt.Sprintf("INSERT INTO changes (lsn, seq, commit_time, oid, version, op, bytes) SELECT 100 + i, 0, "+
		"make_timestamptz(t), %d, 1, 1, 0 FROM (%s) ORDER BY i", items().OID, commits)); err != nil {
		t.Fatal(err)
	}
}

func TestLastCommitIsFoundInLongDisorderedLog(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	const commits = 400_000
	begin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	fillLog(t, d, fmt.Sprintf("SELECT i, %d + i * 1000000 + i * 7919 %% 2000 * 1000 + CASE i WHEN 130000 THEN 9000000000 WHEN 300000 "+
		"THEN -90000000000 ELSE 0 END AS t FROM range(%d) r(i)", begin.UnixMicro(), commits))
	rnd := rand.New(rand.NewPCG(1, 1))
	for _, second := range []int{-100, 0, 122_880, 135_000, 250_000, commits + 100, rnd.IntN(commits), rnd.IntN(commits)} {
		at := begin.Add(time.Duration(second) * time.Second)
		rows, err := d.file.read("SELECT max(lsn), max(commit_time) FROM log WHERE commit_time <= $1 AND lsn < (SELECT "+
			"coalesce(min(lsn), 1e9) FROM log WHERE commit_time > $2)", at, at.Add(time.Minute))
		if err != nil {
			t.Fatal(err)
		}
		want := table.Mark{LSN: lsn(rows[0][0]), Time: duckdb.Time(rows[0][1])}
		if got, err := table.SurelyCommitted(d.file.read, at); err != nil || got != want {
			t.Errorf("last commit at second %d = %v, want %v; error: %v", second, got, want, err)
		}
	}
}

func TestFewChangesAreNoSurpriseBeforeMinuteEnds(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	got := ask(t, d, "SELECT surprise_of(n, minute_of(now()) - to_minutes(ago), 100, 90, 110)::INTEGER "+
		"FROM (VALUES (0, 20), (0, 150), (1, 20), (1, 150)) v(ago, n) ORDER BY ago, n")
	if want := "0\n5\n8\n5"; got != want {
		t.Errorf("surprises = %q, want %q", got, want)
	}
}
