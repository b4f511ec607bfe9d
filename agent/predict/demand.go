package predict

import (
	"context"
	"maps"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

const (
	noticeDelay    = 10 * time.Second // a usual run must not add a line to the output that scripts read
	maxUnknownLoad = 0.05             // fraction of the recent load that a usable run may lack
)

// tableState is what a run saw of a table.
type tableState struct {
	rows     int64
	revision uint64
}

// latest returns the last run with its inputs. It starts a run if there is none, or if the last one lacks tables.
func (r *Runner) latest(ctx context.Context) (*snapshot, error) {
	return r.renewIf(ctx, func(last *snapshot) bool { return r.o.Sample != nil && r.lacksTables(ctx, last) })
}

// RenewLoad takes a sample, and starts a run if the last one lacks statements that the primary now executes.
func (r *Runner) RenewLoad(ctx context.Context) error {
	r.o.Sample(ctx)
	_, err := r.renewIf(ctx, r.lacksStatements)
	return err
}

// CurrentLoad is a Runner for callers that need the load of statements.
type CurrentLoad struct{ *Runner }

// PredictedState is like that of Runner, but calls RenewLoad first.
func (c CurrentLoad) PredictedState(ctx context.Context, horizon time.Time) (forecast.PredictedState, error) {
	if err := c.RenewLoad(ctx); err != nil {
		return forecast.PredictedState{}, err
	}
	return c.Runner.PredictedState(ctx, horizon)
}

// renewIf returns the last run, or a new one if that is missing or outdated. Concurrent callers share a run. If the
// caller that computes it is canceled, the next one takes over.
func (r *Runner) renewIf(ctx context.Context, outdated func(*snapshot) bool) (*snapshot, error) {
	asked := r.o.Clock()
	usable := func(last *snapshot) bool { return last != nil && (last.run.StartedAt.After(asked) || !outdated(last)) }
	if last := r.last.Load(); usable(last) {
		return last, nil
	}
	select {
	case <-r.o.Ready:
	default:
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "no forecast is available before the initial copy is complete").
			WithHint("See foreshadow.operations for the progress.")
	}

	defer time.AfterFunc(noticeDelay, func() { session.ReportProgress(ctx, "computing a new forecast") }).Stop()
	if err := r.acquireTurn(ctx); err != nil {
		return nil, err
	}
	defer r.releaseTurn()
	if last := r.last.Load(); usable(last) {
		return last, nil
	}

	if r.o.Sample != nil {
		r.o.Sample(ctx)
	}
	if _, err := r.refresh(ctx); err != nil {
		return nil, err
	}
	return r.last.Load(), nil
}

func (r *Runner) acquireTurn(ctx context.Context) error {
	select {
	case r.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *Runner) releaseTurn() { <-r.turn }

// lacksTables reports whether a table was created since a run, or was nearly empty then and has been filled.
// If the store fails, a new run would fail too.
func (r *Runner) lacksTables(ctx context.Context, last *snapshot) bool {
	relations, err := r.o.Store.Relations(ctx)
	if err != nil {
		return false
	}

	for _, rel := range relations {
		then, known := last.tables[rel.OID]
		if !known {
			return true
		}
		if r.reader.isSmallAndChanged(rel.OID, then) {
			if rows, err := r.o.Store.RowCount(ctx, rel.OID); err == nil && rows >= forecast.MinCreatedRows {
				return true
			}
		}
	}
	return false
}

func (r *Runner) lacksStatements(last *snapshot) bool {
	unknown := 0.0
	for fingerprint, share := range r.o.Shares() {
		if last.in.samples.series[series.LoadCalls.Of(fingerprint)].Text == "" {
			unknown += share
		}
	}
	return unknown > maxUnknownLoad
}

func (r *reader) tableStates() map[uint32]tableState {
	states := make(map[uint32]tableState, len(r.tables))
	for oid, cached := range r.tables {
		states[oid] = tableState{cached.rows, cached.revision}
	}
	return states
}

func (r *reader) isSmallAndChanged(oid uint32, then tableState) bool {
	return then.rows < forecast.MinCreatedRows && r.o.Revision != nil && r.o.Revision(oid) != then.revision
}

// forgetSmallTables lets a table that has just been filled get its history now, and not when its cache expires.
func (r *reader) forgetSmallTables() {
	maps.DeleteFunc(r.tables, func(oid uint32, cached *tableCache) bool {
		return r.isSmallAndChanged(oid, tableState{cached.rows, cached.revision})
	})
}
