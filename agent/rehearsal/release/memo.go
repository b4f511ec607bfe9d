package release

import (
	"context"
	"maps"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/workload"
)

// memoLifetime limits the effect of views and functions that read the clock.
const memoLifetime = 24 * time.Hour

// storedMemo is what a migration test leaves in the instance's cache for the next test of the same role.
type storedMemo struct {
	workload.Memo
	nextXID   string // changes with every write to the instance
	createdAt time.Time
}

// measureBefore chooses the parameters and measures the load before a migration. It calls only the statements that no
// earlier test has called on the same rows.
func measureBefore(ctx context.Context, t *measurement) error {
	state, err := rehearsal.OwnerRows[struct{ NextXID string }](ctx, t.candidate,
		"SELECT pg_snapshot_xmax(pg_current_snapshot())::text")
	if err != nil {
		return err
	}
	stored := storedMemo{nextXID: state[0].NextXID, createdAt: t.runner.Now()}
	usesCache := t.candidate.Cache != nil && t.RemovedRows == 0
	if usesCache {
		cached, _ := t.candidate.Cache.Load(t.Tester.Role)
		old, _ := cached.(storedMemo)
		if old.nextXID == stored.nextXID && stored.createdAt.Sub(old.createdAt) < memoLifetime {
			stored = old
		}
	}

	if err := t.prepareReplay(ctx, stored.Memo); err != nil {
		return err
	}
	if err := t.measure(ctx, judge.BaselineRun, t.candidate); err != nil {
		return err
	}
	remembered := t.replay.Remembered()
	if t.Before, err = t.probeExcept(ctx, "before", t.candidate, remembered); err != nil {
		return err
	}
	maps.Copy(t.Before, remembered)
	t.Remembered = len(remembered)

	if usesCache {
		stored.Memo = t.replay.Memo(t.Before)
		t.candidate.Cache.Store(t.Tester.Role, stored)
	}
	return nil
}
