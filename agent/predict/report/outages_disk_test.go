package report

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// fillTo returns a step that runs a script, and then declares a disk of which a share is used.
func fillTo(share float64, script string) step {
	return func(t *testing.T, d *database) {
		d.psql(t, script)
		d.DiskSize = 1 << 50
		d.DiskSize = d.read(t).Disk.Used / share
	}
}

func writeLog(gigabytes int) string {
	return fmt.Sprintf("COPY (SELECT) TO PROGRAM 'cat; truncate -s %dG log/old';", gigabytes)
}

var logging = []string{"logging_collector=on", "log_directory=log"}

// addLargeObjects writes objects of 1 MB that cannot be compressed.
func addLargeObjects(count int) string {
	return strings.Repeat(`SELECT lo_from_bytea(0, string_agg(sha512(int4send(i)), '')) FROM generate_series(1, 16384) i;
		CHECKPOINT;`, count)
}

func diskOutages() []outage {
	const diskFull = "53100"
	return []outage{{
		name: "large objects fill the disk", diskMB: 160, settings: []string{"max_wal_size=32MB", "min_wal_size=32MB"},
		healthy: run(addLargeObjects(20)), broken: run(addLargeObjects(42)),
		want:   "warning disk host .* is unknown.*pg_largeobject takes",
		repair: run("SELECT lo_unlink(oid) FROM pg_largeobject_metadata; VACUUM pg_largeobject"),
		fails:  raises(diskFull, "postgres", addLargeObjects(25)),
	}, {
		name: "logs fill the disk", settings: logging, healthy: fillTo(0.5, ""), broken: fillTo(0.965, writeLog(9)),
		want: "critical disk host .* 96% full.* logs 9", repair: run(writeLog(0)),
	}, {
		name: "temporary files fill the disk", healthy: fillTo(0.7, ""),
		broken: func(t *testing.T, d *database) {
			d.session(t, "DECLARE c CURSOR WITH HOLD FOR SELECT repeat('x', 1000) FROM generate_series(1, 30000)")
		},
		want: "disk host .* temporary files", repair: fillTo(0.5, ""),
	}, {
		name: "other databases fill the disk", healthy: fillTo(0.75, ""), broken: run("CREATE DATABASE other"),
		want: "disk host .* other databases", repair: fillTo(0.5, ""),
	}}
}

func TestPreviousReportsDateDisksAndKeys(t *testing.T) {
	t.Parallel()
	d := outage{settings: logging}.start(t)
	d.DiskSize = 100 << 30
	d.psql(t, writeLog(85)+"CREATE SEQUENCE s MAXVALUE 1000000; SELECT setval('s', 100000)")
	for _, f := range d.expect(t, "disk host", "log_files server").Findings {
		if shown := f.Redacted(func(uint32) bool { return false }).Evidence; strings.Contains(shown, "In use") {
			t.Errorf("a reader login sees %q, want no contents of the disk", shown)
		}
	}
	d.passDays(t, 1)
	d.psql(t, "COPY (SELECT) TO PROGRAM 'cat; truncate -s 20M log/quiet_day'")
	d.expect(t, "disk host", "log_files server") // one quiet day proves nothing
	d.Previous = nil
	d.passDays(t, 15)
	d.expect(t, "log_files server") // the disk is now known not to grow

	d.Previous = nil
	d.passDays(t, 2)
	d.psql(t, writeLog(90)+"SELECT setval('s', 400000)")
	r := d.expect(t, "disk host", "log_files server", "sequence public.s")
	for _, f := range r.Findings[:2] {
		if got := f.Median.Sub(r.At).Hours() / 24; math.Abs(got-4) > 0.1 {
			t.Errorf("%s runs out in %.1f days, want 4", f.Object, got)
		}
	}

	d.Previous.History.System = "1"
	if _, err := Read(t.Context(), d.Options); err == nil {
		t.Error("the report of another server was accepted")
	}
}
