//go:build outages

package predict

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/predict/sampler"
	"foreshadow/cluster/kernel/kerneltest"
)

// A nightly batch fills half of a real disk and gives it back. Then a table grows until inserts fail. Only the clock is
// simulated.
func TestOutagesOfADisk(t *testing.T) {
	t.Parallel()
	dir := pgtest.Dir(t)
	kerneltest.MountDisk(t, dir, 16)
	pg, disk := pgtest.Start(t), dir+"/space"
	pg.Exec(t, "postgres", "COPY (SELECT WHERE false) TO PROGRAM 'mkdir "+disk+"'") // as the server's user
	pg.Exec(t, "postgres", "CREATE TABLESPACE small LOCATION '"+disk+"'")
	pg.Exec(t, "postgres", "CREATE TABLE lines (id bigserial PRIMARY KEY, line text) TABLESPACE small")

	now, store, conn := time.Now().Add(-7*day), startCapture(t, pg), pg.Conn(t, "postgres")
	clock, dsn := func() time.Time { return now }, pg.DSN("postgres", "postgres")
	s, err := sampler.New(sampler.Options{DSN: dsn, Store: store, Clock: clock})
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(Options{Store: store, DSN: dsn, Clock: clock})
	if err != nil {
		t.Fatal(err)
	}
	insertHourly := func(hours, rows int) error {
		for range hours {
			now = now.Add(time.Hour)
			const sql = "INSERT INTO lines (line) SELECT repeat('x', 950) FROM generate_series(1, $1)"
			if _, err := conn.Exec(t.Context(), sql, rows); err != nil {
				return err
			}
			if err := s.Sample(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		return nil
	}
	findingAfter := func(hours, rows int) findings.Finding {
		if err := insertHourly(hours, rows); err != nil {
			t.Fatal(err)
		}
		return findingOf(t, r, disk)
	}

	for night := range 3 {
		if f := findingAfter(6, 1500); night > 0 && f.Kind != "" {
			t.Errorf("false alarm in night %d: %s", night, f.Summary)
		}
		pg.Exec(t, "postgres", "TRUNCATE lines")
		if f := findingAfter(18, 0); f.Kind != "" {
			t.Errorf("false alarm after night %d: %s", night, f.Summary)
		}
	}

	f := findingAfter(27, 300)
	warned := now
	err = insertHourly(100, 300)
	got, want := f.Median.Sub(warned).Hours(), now.Sub(warned).Hours()
	t.Logf("%s %s Predicted in %.1f hours, failed after %.0f: %v", f.Summary, f.Evidence, got, want, err)
	if math.Abs(got/want-1) > 0.25 || !strings.Contains(f.Evidence, "public.lines") {
		t.Error("want a date within 25%, and the table's name")
	}
}

// Logs fill a disk whose size is a setting, and then the server crashes twice.
func TestOutagesOfAManagedServer(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "logging_collector=on", "log_directory=log")
	now, store := time.Now().Add(-2*day), startCapture(t, pgtest.Start(t)) // it only stores the samples
	clock, dsn := func() time.Time { return now }, pg.DSN("postgres", "postgres")
	s, err := sampler.New(sampler.Options{DSN: dsn, Store: store, Clock: clock, DiskSize: 48 << 30})
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(Options{Store: store, DSN: dsn, Clock: clock})
	if err != nil {
		t.Fatal(err)
	}
	logHourly := func(hours int, size string) {
		for range hours {
			now = now.Add(time.Hour)
			pg.Exec(t, "postgres", "COPY (SELECT WHERE false) TO PROGRAM 'truncate -s +"+size+" log/old'")
			if err := s.Sample(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}

	logHourly(12, "1K")
	if f := findingOf(t, r, "host"); f.Kind == "disk" {
		t.Errorf("false alarm: %s", f.Summary)
	}
	logHourly(24, "1G")
	if f := findingOf(t, r, "host"); math.Abs(f.Median.Sub(now).Hours()-24) > 2 || !strings.Contains(f.Evidence, "logs 24") {
		t.Errorf("got %v, want a disk that logs fill in 24 hours", f)
	}

	if pg.Version() < 15 {
		t.Skip("SKIPPED: PostgreSQL 14 does not show a crash of the whole server")
	}
	for range 2 {
		if err := errors.Join(pg.Quit(t.Context()), pg.Start(t.Context())); err != nil {
			t.Fatal(err)
		}
		logHourly(2, "0")
	}
	findingOf(t, r, "server")
	if got := fmt.Sprint(r.Findings()); !strings.Contains(got, "at least 2 crashes") {
		t.Errorf("got %s, want two crashes", got)
	}
}

// findingOf renews the forecasts, and returns an object's finding or the zero value.
func findingOf(t *testing.T, r *Runner, object string) findings.Finding {
	if _, err := r.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Findings().Findings {
		if f.Object == object {
			return f
		}
	}
	return findings.Finding{}
}
