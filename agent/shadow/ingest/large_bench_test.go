package ingest

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/kernel"
	"foreshadow/sql/history"
)

var millions = flag.Int("millions", 1, "how many million rows BenchmarkLargeTransaction changes")

// BenchmarkLargeTransaction captures one transaction that inserts many rows and one that updates all of them, each by
// an agent process of its own, and measures the most memory that it ever had, and its time beside that of the primary's
// own statement.
func BenchmarkLargeTransaction(b *testing.B) {
	rows := *millions * 1_000_000
	for b.Loop() {
		pg := pgtest.Start(b, "shared_buffers=256MB", "max_wal_size=8GB")
		pg.Exec(b, "postgres", "CREATE TABLE big (id bigint PRIMARY KEY, v int, t text); CREATE TABLE beat (n bigint PRIMARY KEY)")
		dir := filepath.Join(b.TempDir(), "shadow")
		a := run(b, pg, dir)
		a.catchUp()
		a.stop()
		for _, c := range []struct{ name, sql string }{
			{"insert", fmt.Sprintf("INSERT INTO big SELECT g, 1, md5(g::text) FROM generate_series(1, %d) g", rows)},
			{"update", "UPDATE big SET v = v + 1"},
		} {
			peak, times := captureLarge(b, pg, dir, c.sql)
			b.ReportMetric(peak, "peak-MB-"+c.name)
			b.ReportMetric(times, "times-the-"+c.name)
		}

		a = launch(b, pg, dir)
		a.catchUp()
		source, err := a.store.Source(b.Context(), history.Ref{OID: a.oid("big")})
		if err != nil {
			b.Fatal(err)
		}
		if got := a.text("SELECT count(*) || ' ' || sum(v) FROM (" + source + ")"); got != fmt.Sprintf("%d %d", rows, 2*rows) {
			b.Fatalf("%d rows are captured as %s", rows, got)
		}
		a.stop()
	}
}

// captureLarge runs a statement while an agent process captures, until the slot is confirmed. It gives the process's
// most memory in MB, and how much longer all took than the statement.
func captureLarge(b *testing.B, pg *pgtest.Server, dir, sql string) (peak, times float64) {
	b.Helper()
	cmd := agentProcess(b, pg, dir, crashMemory+"=192MB", "GOGC=50") // as foreshadow run sets it
	var said bytes.Buffer
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}

	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	began := time.Now()
	if _, err := pg.Conn(b, "postgres").Exec(b.Context(), sql); err != nil {
		b.Fatal(err)
	}

	ran := time.Since(began)
	confirmed := "SELECT (confirmed_flush_lsn >= '" + pg.Query(b, "postgres", "SELECT pg_current_wal_flush_lsn()::text")[0][0] +
		"')::text FROM pg_replication_slots"
	for pg.Query(b, "postgres", confirmed)[0][0] != "true" {
		select {
		case err := <-ended:
			b.Fatalf("the agent ended: %v\n%s", err, said.String())
		case <-time.After(100 * time.Millisecond):
		}
	}

	took := time.Since(began)
	peak = float64(peakMemory(b, cmd.Process.Pid)) / (1 << 20)
	_ = cmd.Process.Kill()
	<-ended
	return peak, took.Seconds() / ran.Seconds()
}

// BenchmarkLargeValue copies a row with one large text, captures another one and then, in one transaction, five with an
// update of all of them, and reads them. It prints how much more memory than an idle agent a process had at most, as a
// multiple of the size of one. FORESHADOW_BENCH_MB sets that, 200 when it is not set.
func BenchmarkLargeValue(b *testing.B) {
	size := benchNumber("FORESHADOW_BENCH_MB", 200)
	insert := fmt.Sprintf("INSERT INTO heavy SELECT repeat(md5('x'), %d)", size<<20/32)
	for b.Loop() {
		pg := pgtest.Start(b, "max_wal_size=8GB")
		pg.Exec(b, "postgres", "CREATE TABLE heavy (t text, n int); ALTER TABLE heavy REPLICA IDENTITY FULL; ALTER TABLE heavy ALTER t SET STORAGE EXTERNAL")
		var dir string
		peak := func(inserted ...string) float64 {
			dir = filepath.Join(b.TempDir(), "shadow")
			cmd := agentProcess(b, pg, dir, crashMemory+"=1GB", "GOGC=50")
			if err := cmd.Start(); err != nil {
				b.Fatal(err)
			}

			sealed := func() {
				for deadline := time.Now().Add(10 * time.Minute); pg.Query(b, "postgres", `SELECT count(*)::text FROM pg_replication_slots
					WHERE active AND confirmed_flush_lsn >= pg_current_wal_lsn()`)[0][0] == "0"; time.Sleep(100 * time.Millisecond) {
					if time.Now().After(deadline) {
						b.Fatal("nothing was confirmed within ten minutes")
					}
				}
			}

			sealed()
			for _, sql := range inserted {
				pg.Exec(b, "postgres", sql)
				sealed()
			}

			most := peakMemory(b, cmd.Process.Pid)
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
			return float64(most) / (1 << 20)
		}

		idle := peak()
		captured := peak(insert) - idle
		copied := peak() - idle
		five := peak(fmt.Sprintf("BEGIN; INSERT INTO heavy SELECT repeat(md5(g::text), %d) FROM generate_series(1, 5) g; UPDATE heavy SET n = 1; COMMIT", size<<20/32)) - idle
		reader := agentProcess(b, pg, dir, crashRead+"=heavy", "GOGC=50")
		if out, err := reader.CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}

		usage, _ := reader.ProcessState.SysUsage().(*syscall.Rusage)
		read := float64(usage.Maxrss)/(1<<10) - idle
		b.ReportMetric(copied/float64(size), "x-size-copied")
		b.ReportMetric(captured/float64(size), "x-size-captured")
		b.ReportMetric(five/float64(size), "x-size-five-captured")
		b.ReportMetric(read/float64(size), "x-size-read")
		fmt.Printf("a text of %d MB: copying it took %.0f MB, capturing it %.0f MB, capturing five %.0f MB, reading all %.0f MB, beside the %.0f MB of an idle agent\n",
			size, copied, captured, five, read, idle)
	}
}

// agentProcess is an agent in a process of its own, not started yet.
func agentProcess(t testing.TB, pg *pgtest.Server, dir string, env ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self)
	cmd.Env = append(append(os.Environ(), crashDir+"="+dir, crashDSN+"="+pg.DSN("postgres", "postgres")), env...)
	cmd.SysProcAttr = kernel.WithParentDeathSignal(&syscall.SysProcAttr{}, syscall.SIGKILL)
	return cmd
}

// peakMemory is the most resident memory that a process had, in bytes.
func peakMemory(t testing.TB, pid int) int64 {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kb int64
	if _, err := fmt.Sscan(rest, &kb); err != nil {
		t.Fatal(err)
	}
	return kb << 10
}
