// Package rates measures the speed of schema changes on this host, using a private PostgreSQL server, for `foreshadow
// calibrate`. The agent reads the stored rates and corrects them with measurements from release tests and drills. The
// package never touches the primary. The rates apply to it if it runs on the same hardware with its tables in memory.
package rates

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
	"foreshadow/cluster/durable"
	"foreshadow/forecast/risk"
)

// Options configures the private server. Rows is the size of its table. The default of 500,000 makes every change take
// long enough to measure.
type Options struct {
	Dir, BinDir, OSUser string
	Rows                int
}

// factor is the assumed error factor of measured rates, which is smaller than that of the default rates.
const factor = 2

//go:embed tables.sql
var tablesSQL string

// settings minimize disk I/O and disable parallel workers, which a busy server cannot spare.
var settings = map[string]string{"shared_buffers": "256MB", "max_wal_size": "8GB", "maintenance_work_mem": "64MB",
	"max_parallel_maintenance_workers": "0", "autovacuum": "off", "jit": "off"}

// Measure creates a server, times one change of each class, and removes the server. It calls each with every rate.
func Measure(ctx context.Context, o Options, each func(name string, perSecond float64)) (r risk.Rates, err error) {
	o.Rows = cmp.Or(o.Rows, 500_000)
	s, err := postgres.Create(ctx, postgres.Options{Dir: o.Dir, BinDir: o.BinDir, OSUser: o.OSUser, Settings: settings})
	if err != nil {
		return r, fmt.Errorf("create the calibration server: %w", err)
	}
	defer func() { err = errors.Join(err, s.Destroy(context.WithoutCancel(ctx))) }()
	if err := s.Start(ctx); err != nil {
		return r, fmt.Errorf("start the calibration server: %w", err)
	}
	conn, err := pgx.Connect(ctx, s.DSN(postgres.Superuser, "postgres"))
	if err != nil {
		return r, fmt.Errorf("connect to the calibration server: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return measure(ctx, conn, float64(o.Rows), each)
}

// tries is how often each change is timed. The fastest run is used, as the least disturbed.
const tries = 3

func measure(ctx context.Context, conn *pgx.Conn, rows float64, each func(string, float64)) (risk.Rates, error) {
	r := risk.DefaultRates
	if err := restore.Exec(ctx, conn.PgConn(), fmt.Sprintf(tablesSQL, rows), "VACUUM ANALYZE child"); err != nil {
		return r, fmt.Errorf("fill the calibration tables: %w", err)
	}
	var heap float64
	if err := conn.QueryRow(ctx, "SELECT pg_relation_size('child')").Scan(&heap); err != nil {
		return r, fmt.Errorf("measure a table: %w", err)
	}

	for _, c := range []struct {
		name, sql string
		amount    float64
		rate      *float64
	}{
		{"bytes scanned", "ALTER TABLE child ADD CHECK (id > 0)", heap, &r.Scan},
		{"rows looked up", "ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES parent", rows, &r.Lookup},
		{"bytes rewritten", "ALTER TABLE child ALTER COLUMN kind TYPE bigint", heap, &r.Rewrite},
		{"index entries x log2(rows)", "CREATE INDEX ON child (code)", rows * math.Log2(rows), &r.Index},
		{"rows updated", "UPDATE child SET kind = kind + 1", rows, &r.Change},
	} {
		fastest := math.Inf(1)
		for range tries {
			took, err := timed(ctx, conn, c.sql)
			if err != nil {
				return r, fmt.Errorf("measure %s: %w", c.name, err)
			}
			fastest = min(fastest, took.Seconds())
		}
		*c.rate = c.amount / fastest
		each(c.name, *c.rate)
	}

	speed := r.Rewrite / risk.DefaultRates.Rewrite // scale the rates that are not measured
	r.Copy, r.Replay = r.Copy*speed, r.Replay*speed
	r.Factor, r.Measured = factor, time.Now().UTC()
	return r, nil
}

// timed runs a change in a transaction that is rolled back.
func timed(ctx context.Context, conn *pgx.Conn, sql string) (time.Duration, error) {
	tx, err := conn.Begin(ctx)
	if err != nil {
		return 0, err
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	began := time.Now()
	_, err = tx.Exec(ctx, sql)
	return time.Since(began), err
}

func file(dir string) string { return filepath.Join(dir, "rates.json") }

// Write stores measured rates in a data directory.
func Write(dir string, r risk.Rates) error {
	if err := durable.WriteIndentedJSON(file(dir), r); err != nil {
		return fmt.Errorf("write rates: %w", err)
	}
	return nil
}

// Read returns the current rates of a data directory: the calibrated or default rates, corrected by rehearsals. Their
// Renew field rereads them later. On error, the rates omit the unreadable part.
func Read(dir string) (risk.Rates, error) {
	r, err := calibrated(dir)
	all, unread := rehearsed(dir)
	r = r.Learn(all)
	r.Renew = dataDir(dir)
	return r, errors.Join(err, unread)
}

// dataDir is a data directory whose rates can change while the agent runs.
type dataDir string

// Rates rereads the rates. It ignores errors, which the agent logged at startup.
func (f dataDir) Rates() risk.Rates {
	r, _ := Read(string(f))
	return r
}

// rehearsed reads the statement timings that package rehearse stores.
func rehearsed(dir string) (all []risk.Measured, err error) {
	err = durable.ReadJSON(filepath.Join(dir, "rehearsals", "measured"), &all)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the measurements of rehearsals: %w", err)
	}
	return all, nil
}

// calibrated returns the rates stored by Write, or the defaults.
func calibrated(dir string) (risk.Rates, error) {
	r := risk.DefaultRates
	if err := durable.ReadJSON(file(dir), &r); errors.Is(err, fs.ErrNotExist) {
		return r, nil
	} else if err != nil {
		return risk.DefaultRates, fmt.Errorf("read rates: %w", err)
	}
	for _, v := range []float64{r.Scan, r.Lookup, r.Rewrite, r.Index, r.Change, r.Copy, r.Replay, r.Factor} {
		if !(v > 0) || math.IsInf(v, 0) {
			return risk.DefaultRates, fmt.Errorf("read rates in %s: a rate is not above zero", file(dir))
		}
	}
	return r, nil
}
