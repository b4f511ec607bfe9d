package sampler

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/forecast"
)

// querier is a connection to the primary.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	PgConn() *pgconn.PgConn
}

// Limits of Once. They are higher than those of a periodic round, because no later round follows.
const (
	onceObjects    = 50_000
	onceLookupTime = 10 * time.Second
)

// Once takes the readings that limits need, on the caller's connection. The returned Sampler provides the references,
// partitions and ranges, and must not be run. failed has an error for each reading that is incomplete.
func Once(ctx context.Context, db querier, at time.Time) (s *Sampler, samples []forecast.Sample, failed []error) {
	s = &Sampler{o: Options{Log: slog.New(slog.DiscardHandler)}, db: db, database: &database{},
		found: map[string]lookUp{}, host: &host{proc: "/proc", disk: "/"}, objects: onceObjects,
		lookups: onceObjects, lookupTime: onceLookupTime, endSearch: func() {}}
	s.locate(ctx)
	b := &batch{at: at}
	for _, read := range []func(context.Context, *batch) error{s.readDatabase, s.readHost, s.readTables, s.readKeys,
		s.readBounds, s.readReferences} {
		if err := read(ctx, b); err != nil {
			failed = append(failed, err)
		}
	}
	return s, b.samples, failed
}
