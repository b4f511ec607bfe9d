package workload

import (
	"context"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// BenchmarkSend compares this package with pgbench, which sends the same short statements over as many sessions: how
// many a second get through beside the server that runs them, and how many one processor could send. The latter hardly
// depends on what else the machine does.
func BenchmarkSend(b *testing.B) {
	server, o := plain(b)
	pgbench := func(args ...string) string {
		args = append(args, "-h", server.SocketDir(), "-p", strconv.Itoa(server.Port()), "-U", "postgres", "postgres")
		out, err := server.Command(context.Background(), "pgbench", args...).CombinedOutput()
		if err != nil {
			b.Fatalf("pgbench: %v: %s", err, out)
		}
		return string(out)
	}

	pgbench("-i", "-q", "-s", "2")
	const seconds = 3
	o.Duration = seconds * time.Second
	var ours, theirs, oursCPU, theirsCPU float64
	for b.Loop() {
		before := used(b, syscall.RUSAGE_CHILDREN)
		out := pgbench("-n", "-S", "-M", "prepared", "-c", "4", "-j", "1", "-T", strconv.Itoa(seconds))
		tps, err := strconv.ParseFloat(regexp.MustCompile(`tps = ([0-9.]+)`).FindStringSubmatch(out)[1], 64)
		if err != nil {
			b.Fatal(err)
		}
		theirsCPU += used(b, syscall.RUSAGE_CHILDREN) - before
		before = used(b, syscall.RUSAGE_SELF)
		o.Statements = []Statement{{Text: "SELECT abalance FROM pgbench_accounts WHERE aid = $1", Rate: 2 * tps}}
		r, err := Run(context.Background(), o)
		if err != nil {
			b.Fatal(err)
		}
		oursCPU += used(b, syscall.RUSAGE_SELF) - before
		ours, theirs = ours+r.Rate, theirs+tps
	}

	b.ReportMetric(ours/float64(b.N), "calls/s")
	b.ReportMetric(ours/theirs, "of-pgbench")
	b.ReportMetric(ours*seconds/oursCPU, "calls/core-s")
	b.ReportMetric(ours/oursCPU/(theirs/theirsCPU), "of-pgbench/core-s")
}

// used is the processor time in seconds of this process, or of its children that have ended.
func used(b *testing.B, who int) float64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(who, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}
