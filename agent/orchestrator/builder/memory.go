package builder

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/history"
)

// Memory holds the facts of an instance's last build. The zero value is empty.
type Memory struct{ last atomic.Pointer[inspection] }

// inspection holds facts together with the state that they describe.
type inspection struct {
	facts     *dataset.Facts
	basis     string // a hash of the schema and of the options on which the loaded rows depend
	lsn       history.LSN
	plannedAt time.Time
}

// startInspection returns the facts with which a build begins. They are nil if it cannot use or keep any.
func (b *build) startInspection(ctx context.Context, store plan.Store) inspection {
	c := b.Config
	schema := b.snapshot
	log, hasLog := store.(ChangeLog)
	if b.Memory == nil || !hasLog || schema == nil || c.Backtest != nil {
		return inspection{}
	}

	next := inspection{facts: dataset.NewFacts(nil, nil), lsn: schema.LSN, plannedAt: c.PlannedAt,
		basis: hash(restore.JSON([]any{schema.Objects, schema.Ledgers, c.Source, c.Masking, c.Excluded, c.DataSeed.RandomSeed}))}
	last := b.Memory.last.Load()
	if last == nil || last.basis != next.basis || last.lsn > next.lsn {
		return next
	}

	if changes, isComplete := b.changesSince(ctx, log, last); isComplete {
		next.facts = dataset.NewFacts(last.facts, changes)
	}
	return next
}

// finishInspection keeps the facts for the next build.
func (b *build) finishInspection(done *inspection, report *fidelity.Report) {
	if done.facts == nil {
		return
	}
	b.Memory.last.Store(done)
	if n := done.facts.Reused(); n > 0 {
		report.Note("", fmt.Sprintf("inspections reused from the previous build, because few rows have changed: %d", n))
	}
}

// changesSince counts the changed rows of each table. isComplete is false if the change log may lack some.
func (b *build) changesSince(ctx context.Context, log ChangeLog, last *inspection) (changes map[string]int64, isComplete bool) {
	if len(slices.Concat(log.ChangedSince(last.lsn))) > 0 {
		return nil, false
	}

	_, err := log.LSNAt(ctx, last.plannedAt) // fails if the history has expired
	if err == nil {
		changes, err = log.CountChanges(ctx, last.lsn)
	}
	if err != nil {
		b.Log.Debug("could not count the changes since the last build", "instance", b.Config.Name, "error", err)
	}
	return changes, err == nil
}
