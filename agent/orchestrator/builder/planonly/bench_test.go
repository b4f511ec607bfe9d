package planonly_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/postgres/pgtest"
)

// usage is what a directory occupies on disk and what its files claim to be large, in MB.
func usage(t testing.TB, dir string) (disk, apparent float64) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		disk += float64(info.Sys().(*syscall.Stat_t).Blocks) * 512 / 1e6
		apparent += float64(info.Size()) / 1e6
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return disk, apparent
}

// processors is the time that this process and the server's session have used, which other load on the machine does not
// lengthen.
func processors(t testing.TB, s *planonly.Server) float64 {
	t.Helper()
	var ticks float64
	for _, pid := range []int{os.Getpid(), int(s.Conn.PgConn().PID())} {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			t.Fatal(err)
		}
		var user, system float64
		_, after, _ := strings.Cut(string(stat), ") ")
		if _, err := fmt.Sscan(strings.Join(strings.Fields(after)[11:13], " "), &user, &system); err != nil {
			t.Fatal(err)
		}
		ticks += user + system
	}
	return ticks / 100
}

// BenchmarkTerabyte gives 200 tables with 600 indexes the statistics of a terabyte, and changes them again as the
// search for a day does.
func BenchmarkTerabyte(b *testing.B) {
	pg := pgtest.Start(b, "autovacuum=off")
	pg.CreateDatabase(b, "now")
	var ddl strings.Builder
	for i := range 200 {
		fmt.Fprintf(&ddl, `CREATE TABLE t%d (id bigint PRIMARY KEY, a int, b text, c timestamptz, d numeric, e text, f int,
		  g text);
			INSERT INTO t%[1]d SELECT x, x %% 50, md5(x::text), timestamptz '2026-01-01' + x * interval '1 hour', x / 7.0,
			  md5('e' || x), x %% 999, 'g' || x %% 200 FROM generate_series(1, 1000) x;
			CREATE INDEX ON t%[1]d (a); CREATE INDEX ON t%[1]d (c);`, i)
	}

	pg.Exec(b, "now", ddl.String())
	pg.Exec(b, "now", "VACUUM ANALYZE")
	begin := time.Now()
	now := read(b, pg, "now", nil)
	reading := time.Since(begin).Seconds()
	rows := map[string]float64{}
	for _, t := range now.Tables {
		rows[t.Relation()] = 23e6
	}

	s := emptyCopy(b, pg, "now", "plan")
	pg.Exec(b, "postgres", "CHECKPOINT")
	before, _ := usage(b, pg.Dir())
	for b.Loop() {
		begin, used := time.Now(), processors(b, s)
		if err := s.Apply(within(b), now.Project(planonly.Projection{At: now.At.AddDate(0, 0, 90), Rows: rows})); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(time.Since(begin).Seconds(), "apply-s")
		b.ReportMetric(processors(b, s)-used, "apply-cpu-s")
		after, apparent := usage(b, pg.Dir())
		b.ReportMetric(after-before, "MB")
		b.ReportMetric(apparent/1e6, "apparent-TB")
	}

	b.ReportMetric(reading, "read-s")
	begin = time.Now()
	if _, err := s.Changes(within(b), planonly.Outlook{From: now, Until: now.At.AddDate(0, 0, 1),
		Rows:       func(time.Time) map[string]float64 { return rows },
		Statements: []planonly.Statement{{Text: "SELECT * FROM t1 WHERE a = $1"}}}); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(time.Since(begin).Seconds()/2, "state-s") // today's and the later one
}
