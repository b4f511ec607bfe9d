package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

var (
	testedRows    = flag.String("tested-rows", "1500000", "numbers of source rows for BenchmarkSecondTest")
	testedProgram = flag.String("tested-program", "foreshadow", "the agent's program in BenchmarkSecondTest")
)

const catalogChangeTest = `TEST RELEASE 'ALTER TABLE tickets ADD note text' ON future WITH (only_statements = on,
	statements = '50/s: SELECT title FROM tickets WHERE id = $1
		20/s: UPDATE tickets SET status = $1, updated_at = now() WHERE id = $2')`

// BenchmarkSecondTest repeats the test of a catalog change on an instance of testdata/helpdesk.sql. The tests follow
// each other without a pause, so their time and their writes include restoring the previous test's copy.
func BenchmarkSecondTest(b *testing.B) {
	for _, rows := range sizes(b, *testedRows) {
		b.Run(strconv.Itoa(rows), func(b *testing.B) {
			for b.Loop() {
				measureSecondTest(b, rows)
			}
		})
	}
}

func measureSecondTest(b *testing.B, rows int) {
	pg := startHelpdesk(b, rows)
	d := startDevOf(b, *testedProgram, "", "--source", pg.DSN("postgres", "shop"))
	defer d.stop(b)
	alice := connectTo(b, d.url(b, "alice", "shop"))
	defer alice.Close(b.Context())
	until(b, alice, "SELECT 1 FROM foreshadow.forecast_runs")

	request := d.propose(b, "alice", "CREATE PREDICTIVE INSTANCE future")
	d.approve(b, "alice", request)
	d.approve(b, "bob", request)
	readings := watchBuild(b, alice, filepath.Join(d.dir, "agent", "instances", "data", "future"))
	size := readings[len(readings)-1].bytes

	test := func() {
		if report := d.value(b, "alice", "shop", catalogChangeTest); !strings.Contains(report, ": pass: ") {
			b.Fatalf("report = %s, want a pass", report)
		}
	}
	b.ReportMetric(medianOf(1, test).Seconds(), "s-first")

	const repetitions = 5
	before := writtenBytes(d.cmd.Process.Pid)
	b.ReportMetric(medianOf(repetitions, test).Seconds(), "s-second")
	written := (writtenBytes(d.cmd.Process.Pid) - before) / repetitions
	b.ReportMetric(written/(1<<20), "MB-written")
	b.ReportMetric(written/size, "x-instance-written")
}

// writtenBytes returns what a process and its descendants have written, including those that have exited.
func writtenBytes(pid int) (sum float64) {
	files, _ := filepath.Glob("/proc/[0-9]*/io")
	for _, file := range files {
		if descends(filepath.Base(filepath.Dir(file)), strconv.Itoa(pid)) {
			text, _ := os.ReadFile(file)
			var read, written float64
			_, _ = fmt.Sscanf(string(text), "rchar: %f\nwchar: %f", &read, &written)
			sum += written
		}
	}
	return sum
}
