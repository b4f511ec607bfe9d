package capture

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// BenchmarkReceive measures the processor time that a pgbench load of small transactions costs until it is decoded, but
// not stored: the walsender's, which also pays for waking its reader, and this process's.
func BenchmarkReceive(b *testing.B) {
	const transactions = 50_000
	for b.Loop() {
		pg := pgtest.Start(b, "shared_buffers=256MB", "max_wal_size=8GB", "synchronous_commit=off")
		pgbench := func(args ...string) {
			if out, err := pg.Command(b.Context(), "pgbench", append(args, "postgres")...).CombinedOutput(); err != nil {
				b.Fatalf("pgbench: %v\n%s", err, out)
			}
		}
		pgbench("-i", "-s", "10", "-q")
		s, err := New(Options{DSN: pg.DSN("postgres", "postgres")})
		if err != nil {
			b.Fatal(err)
		}

		cat, err := s.Catalog(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		if _, err := s.Publish(b.Context(), pointers(cat.Tables)); err != nil {
			b.Fatal(err)
		}

		snap, err := s.CreateSlot(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		snap.Close()
		pgbench("-n", "-c", "4", "-j", "2", "-M", "prepared", "-t", strconv.Itoa(transactions/4))
		enough, left, before, sender := errors.New("enough"), transactions, ownSeconds(b), 0.0
		err = s.Stream(b.Context(), Stored{Commit: snap.LSN - 1, End: snap.LSN}, func(e Event) error {
			if e.Tx != nil {
				left--
			}
			if left > 0 {
				return nil
			}
			sender = secondsOf(b, pg.Query(b, "postgres", "SELECT active_pid::text FROM pg_replication_slots")[0][0])
			return enough
		})

		if !errors.Is(err, enough) {
			b.Fatal(err)
		}
		b.ReportMetric(sender/(4*transactions)*1e6, "walsender-s/M")
		b.ReportMetric((ownSeconds(b)-before)/(4*transactions)*1e6, "receiver-s/M")
		s.Close(b.Context())
		if err := pg.Destroy(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}

// ownSeconds is the processor time that this process has used.
func ownSeconds(b *testing.B) float64 {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
}

// secondsOf is the processor time that another process has used.
func secondsOf(b *testing.B, pid string) float64 {
	b.Helper()
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil {
		b.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	ticks := 0
	for _, f := range strings.Fields(rest)[11:13] {
		n, _ := strconv.Atoi(f)
		ticks += n
	}
	return float64(ticks) / 100 // clock ticks are hundredths on every Linux that Go runs on
}
