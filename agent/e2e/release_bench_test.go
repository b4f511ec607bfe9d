package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
)

var (
	testedRows     = flag.String("tested-rows", "1500000", "numbers of source rows for BenchmarkSecondTest")
	earlierProgram = flag.String("earlier-program", "", "an earlier release that BenchmarkSecondTest compares with")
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
				compareSecondTests(b, rows)
			}
		})
	}
}

func compareSecondTests(b *testing.B, rows int) {
	pg := startHelpdesk(b, rows)
	current := measureRepeatedTests(b, pg, "foreshadow")
	b.ReportMetric(current.first.Seconds(), "s-first")
	b.ReportMetric(current.later.Seconds(), "s-second")
	b.ReportMetric(current.writtenBytes/(1<<20), "MB-written")
	b.ReportMetric(current.writtenBytes/current.instanceBytes, "x-instance-written")

	if *earlierProgram != "" {
		earlier := measureRepeatedTests(b, pg, *earlierProgram)
		b.ReportMetric(current.later.Seconds()/earlier.later.Seconds(), "x-earlier")
	}
}

// testCosts describes the tests of one instance.
type testCosts struct {
	first, later  time.Duration
	writtenBytes  float64 // by each later test
	instanceBytes float64
}

func measureRepeatedTests(b *testing.B, pg *pgtest.Server, program string) (costs testCosts) {
	d := startDevOf(b, program, "", "--source", pg.DSN("postgres", "shop"))
	defer d.stop(b)
	alice := connectTo(b, d.url(b, "alice", "shop"))
	defer alice.Close(b.Context())
	until(b, alice, "SELECT 1 FROM foreshadow.forecast_runs")

	request := d.propose(b, "alice", "CREATE PREDICTIVE INSTANCE future")
	d.approve(b, "alice", request)
	d.approve(b, "bob", request)
	readings := watchBuild(b, alice, filepath.Join(d.dir, "agent", "instances", "data", "future"))
	costs.instanceBytes = readings[len(readings)-1].bytes

	test := func() {
		if report := d.value(b, "alice", "shop", catalogChangeTest); !strings.Contains(report, ": pass: ") {
			b.Fatalf("report = %s, want a pass", report)
		}
	}
	costs.first = medianOf(1, test)

	const repetitions = 5
	before := writtenBytes(d.cmd.Process.Pid)
	costs.later = medianOf(repetitions, test)
	costs.writtenBytes = (writtenBytes(d.cmd.Process.Pid) - before) / repetitions
	return costs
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
