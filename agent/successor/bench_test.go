package successor

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/cluster/pace"
)

// BenchmarkPrimaryCost measures what a successor on the same host costs the primary: the throughput of pgbench's standard
// script while one is copied at 24 MB/s and while one streams, against that of the same server without one, in turns.
// It prints the medians of the ratios.
func BenchmarkPrimaryCost(b *testing.B) {
	const turns = 5
	for b.Loop() {
		s := newSite(b, "shared_buffers=256MB", "max_wal_size=4GB")
		bench(b, s, "-i", "-s", "25", "-q")
		s.o.Rate = 24 << 20
		s.o.CheckEvery = 0
		k, _ := s.open(b)
		k.config.dumpCache = time.Minute
		c := s.plan(b, k)
		bench(b, s, "-n", "-c", "4", "-j", "2", "-T", "5") // warms the primary
		var building, streaming []float64
		for range turns {
			alone := bench(b, s, "-n", "-c", "4", "-j", "2", "-T", "8")
			built := make(chan error, 1)
			go func() { built <- k.Create(b.Context(), c, "hash", 7) }()
			for s.pg.Query(b, "postgres", "SELECT count(*) FROM pg_stat_progress_basebackup WHERE backup_streamed > 0")[0][0] == "0" {
				s.pg.Exec(b, "postgres", "CHECKPOINT")
			}
			building = append(building, bench(b, s, "-n", "-c", "4", "-j", "2", "-T", "8")/alone)
			if err := <-built; err != nil {
				b.Fatal(err)
			}
			pace.Sleep(b.Context(), 2*time.Second) // the first checks are over
			streaming = append(streaming, bench(b, s, "-n", "-c", "4", "-j", "2", "-T", "8")/alone)
			if err := k.Drop(b.Context(), "next"); err != nil {
				b.Fatal(err)
			}
		}

		for of, ratios := range map[string][]float64{"building/alone": building, "streaming/alone": streaming} {
			b.Logf("%s: %.2f", of, ratios)
			slices.Sort(ratios)
			b.ReportMetric(ratios[turns/2], of)
		}
	}
}

var rate = regexp.MustCompile(`tps = ([0-9.]+)`)

// bench runs pgbench and returns its transactions per second, 0 when it only fills tables.
func bench(b *testing.B, s *site, args ...string) float64 {
	b.Helper()
	out, err := s.pg.Command(b.Context(), "pgbench", append(args, "shop")...).CombinedOutput()
	if err != nil {
		b.Fatalf("pgbench: %v\n%s", err, out)
	}
	m := rate.FindSubmatch(out)
	if m == nil {
		return 0
	}
	tps, _ := strconv.ParseFloat(string(m[1]), 64)
	return tps
}

// BenchmarkWarmCache measures what filling a successor's cache gives: the share of pages that its first 4,000 lookups by
// key find in shared_buffers, after a warm start and after a cold one.
func BenchmarkWarmCache(b *testing.B) {
	for b.Loop() {
		s := newSite(b, "shared_buffers=512MB")
		bench(b, s, "-i", "-s", "20", "-q")
		bench(b, s, "-n", "-S", "-c", "4", "-T", "5")
		s.o.CheckEvery = time.Hour
		k, _ := s.open(b)
		if err := s.create(b, k, s.plan(b, k)); err != nil {
			b.Fatal(err)
		}

		next := k.registry.successors["next"]
		hot, err := k.source.hot(b.Context(), next.record.Config)
		if err != nil {
			b.Fatal(err)
		}

		for what, load := range map[string][]pages{"warm_hits": hot, "cold_hits": {{database: 1, to: 1}}} {
			if err := next.control.Stop(b.Context()); err != nil {
				b.Fatal(err)
			}
			_ = os.RemoveAll(next.control.Dir() + "/log")
			if err := next.startWarm(b.Context(), load); err != nil {
				b.Fatal(err)
			}
			for !strings.Contains(next.control.LogTail(20), "successfully prewarmed") {
				pace.Sleep(b.Context(), 50*time.Millisecond)
			}

			before := s.pages(b, k) // with those that were loaded
			cmd := next.control.Command(b.Context(), "pgbench", "-n", "-S", "-c", "4", "-t", "1000", "-h", next.socketDir(), "-p",
				strconv.Itoa(k.config.port), "-U", "postgres", "shop")
			if out, err := cmd.CombinedOutput(); err != nil {
				b.Fatalf("pgbench: %v\n%s", err, out)
			}
			after := s.pages(b, k)
			hits, reads := after[0]-before[0], after[1]-before[1]
			b.ReportMetric(hits/(hits+reads), what)
		}
	}
}

// pages are those that a successor's sessions have found in shared_buffers, and those that they have read.
func (s *site) pages(b *testing.B, k *Keeper) (n [2]float64) {
	b.Helper()
	pace.Sleep(b.Context(), time.Second) // sessions tell the statistics at their end
	if _, err := fmt.Sscan(s.ask(b, k, `SELECT (heap_blks_hit + idx_blks_hit) || ' ' || (heap_blks_read + idx_blks_read)
		FROM pg_statio_user_tables WHERE relname = 'pgbench_accounts'`), &n[0], &n[1]); err != nil {
		b.Fatal(err)
	}
	return n
}
