package orchestrator_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/sql/sqlerr"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/builder/seed/seedtest"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/result"

	"github.com/jackc/pgx/v5"
)

// now is the moment of all plans in these tests.
var now = time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)

const day = 24 * time.Hour

// primary stands in for the shadow, the mirror and the predictor: it reads a real server by SQL.
type primary struct {
	*pgtest.Server
	t      testing.TB
	db     string
	dir    string
	growth map[string]float64    // projected rows of a table, by schema.name
	bytes  float64               // projected heap bytes of each
	series []forecast.Series     // what was measured
	own    restore.Database      // what a dump leaves out
	before func(context.Context) // called before the rows of each relation are read

	order string // the ORDER BY clause with which whole tables are read

	partitions []forecast.Reference
	load       []forecast.QueryLoad
}

// newPrimary makes a source from SQL.
func newPrimary(t testing.TB, sql string) *primary {
	t.Helper()
	p := &primary{Server: pgtest.Start(t), t: t, db: "shop", dir: pgtest.Dir(t), growth: map[string]float64{}}
	p.CreateDatabase(t, p.db)
	p.Exec(t, p.db, sql)
	return p
}

func (p *primary) PredictedState(_ context.Context, horizon time.Time) (forecast.PredictedState, error) {
	s := forecast.PredictedState{Horizon: horizon, RunID: 7, AnticipatedQueryLoad: p.load}
	for name, rows := range p.growth {
		v := forecast.TableVolume{Relation: name, Rows: forecast.Quantiles{P10: rows / 2, P50: rows, P90: rows * 2},
			RowsNow: rows / 2}
		v.Heap = forecast.Quantiles{P10: p.bytes, P50: p.bytes, P90: p.bytes}
		s.ProjectedDataVolume = append(s.ProjectedDataVolume, v)
	}
	return s, nil
}

func (p *primary) Complete(context.Context) error                       { return nil }
func (p *primary) Pin(context.Context, string, history.LSN) error       { return nil }
func (p *primary) Unpin(context.Context, string) error                  { return nil }
func (p *primary) ChangedSince(history.LSN) (altered, dropped []string) { return nil, nil }

func (p *primary) LSNAt(context.Context, time.Time) (history.LSN, error) {
	return 0, sqlerr.New(sqlerr.SnapshotTooOld, "no history")
}

func (p *primary) VolumesFrom(context.Context, time.Time, time.Time, bool, map[string]int64) ([]forecast.TableVolume, error) {
	return nil, nil
}

func (p *primary) Properties(string) restore.Database { return p.own }

func (p *primary) SchemaDump(ctx context.Context, _ string) (roles, pre, post string, err error) {
	return p.tables().Dump(ctx, p.dir)
}

func (p *primary) tables() seedtest.Source { return seedtest.Source{Server: p.Server, Database: p.db} }

func (p *primary) Relations(context.Context, history.LSN) ([]change.Relation, error) {
	return p.tables().Tables(p.t), nil
}

func (p *primary) Series(context.Context, forecast.SeriesFilter) ([]forecast.Series, error) {
	return p.series, nil
}

func (p *primary) Position(context.Context) (history.LSN, time.Time, error) { return 0x1000, now, nil }

func (p *primary) Rows(ctx context.Context, oid uint32, _ history.LSN) (result.Rows, error) {
	return p.rows(ctx, oid, p.order)
}

func (p *primary) Count(_ context.Context, oid uint32, _ history.LSN) (int64, error) {
	name := p.Query(p.t, p.db, "SELECT $1::oid::regclass", oid)[0][0]
	return strconv.ParseInt(p.Query(p.t, p.db, "SELECT count(*) FROM ONLY "+name)[0][0], 10, 64)
}

// Subset chooses rows as the shadow does, with another hash.
func (p *primary) Subset(ctx context.Context, oid uint32, _ history.LSN, part history.Subset) (result.Rows, error) {
	var columns []string
	for _, c := range part.Columns {
		columns = append(columns, pgx.Identifier{c}.Sanitize()+"::text")
	}
	key := "t::text"
	if columns != nil {
		key = "ARRAY[" + strings.Join(columns, ", ") + "]"
	}
	where := fmt.Sprintf(" WHERE hashtextextended((%s)::text, %d) & 1048575 < %f", key, part.Seed, part.Share*1048576)
	if part.Keys != nil {
		var all [][]string
		for keys, err := range part.Keys {
			if err != nil {
				return nil, err
			}
			all = append(all, keys...)
		}
		list, _ := json.Marshal(all)
		where = fmt.Sprintf(" WHERE to_jsonb(%s) IN (SELECT jsonb_array_elements('%s'))", key,
			strings.ReplaceAll(string(list), "'", "''"))
	}
	for i, c := range part.Null {
		where += []string{" AND (", " OR "}[min(i, 1)] + pgx.Identifier{c}.Sanitize() + " IS NULL"
	}
	if part.Null != nil {
		where += ")"
	}
	return p.rows(ctx, oid, " t"+where)
}

func (p *primary) rows(ctx context.Context, oid uint32, where string) (result.Rows, error) {
	if p.before != nil {
		p.before(ctx)
	}
	return p.tables().Read(ctx, oid, where)
}

// source is all that an instance is made from.
func (p *primary) source() plan.Source {
	return plan.Source{Predictor: p, Store: p, Partitions: p.partitions,
		Statistics: func(ctx context.Context) (planonly.Statistics, error) {
			conn, err := pgx.Connect(ctx, p.DSN(postgres.Superuser, p.db))
			if err != nil {
				return planonly.Statistics{}, err
			}
			defer conn.Close(ctx)
			return planonly.Read(ctx, conn)
		}}
}

// newOrchestrator makes one beside a primary; it is closed at the test's end.
func newOrchestrator(t testing.TB, p *primary, change func(*orchestrator.Options)) *orchestrator.Orchestrator {
	t.Helper()
	o := orchestrator.Options{Dir: filepath.Join(pgtest.Dir(t), "instances"), Schema: p,
		Source:   func(string) (plan.Source, error) { return p.source(), nil },
		Now:      func() time.Time { return now },
		Reserved: func() []string { return []string{p.db} }}
	if slices.Contains(os.Args, "-test.v=true") { // testing.Verbose is also true with -json, which make test uses
		o.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	if change != nil {
		change(&o)
	}
	orch, err := orchestrator.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := orch.Close(); err != nil {
			t.Errorf("close orchestrator: %v", err)
		}
	})
	return orch
}

// within bounds a test. A benchmark has no time limit.
func within(t testing.TB) context.Context {
	if _, bench := t.(*testing.B); bench {
		return t.Context()
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}
