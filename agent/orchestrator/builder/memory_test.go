package builder

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/builder/objects"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/history"
)

// quietLog is a change log without changed rows.
type quietLog struct {
	ChangeLog
	altered []string
	expired error
}

func (l *quietLog) ChangedSince(history.LSN) (altered, dropped []string) { return l.altered, nil }

func (l *quietLog) LSNAt(context.Context, time.Time) (history.LSN, error) { return 1, l.expired }

func (l *quietLog) CountChanges(context.Context, history.LSN) (map[string]int64, error) {
	return nil, nil
}

func TestRebuildInspectsAgainWhenInDoubt(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*build, *quietLog){
		"nothing":         func(*build, *quietLog) {},
		"schema":          func(b *build, _ *quietLog) { b.snapshot.Objects = []catalog.Signature{{Name: "users"}} },
		"migration":       func(b *build, _ *quietLog) { b.snapshot.Ledgers = map[string]string{"migrations": "2"} },
		"older rows":      func(b *build, _ *quietLog) { b.snapshot.LSN-- },
		"masks":           func(b *build, _ *quietLog) { b.Config.Masking = &masking.Plan{} },
		"exclusions":      func(b *build, _ *quietLog) { b.Config.Excluded = []string{"users.email"} },
		"seed":            func(b *build, _ *quietLog) { b.Config.DataSeed.RandomSeed++ },
		"backtest":        func(b *build, _ *quietLog) { b.Config.Backtest = &plan.Backtest{} },
		"altered table":   func(_ *build, l *quietLog) { l.altered = []string{"public.users"} },
		"expired history": func(_ *build, l *quietLog) { l.expired = errors.New("too old") },
	} {
		b := &build{Builder: Builder{Log: slog.New(slog.DiscardHandler)}, Job: Job{Memory: &Memory{}},
			snapshot: &objects.Snapshot{LSN: 10}}
		log := &quietLog{}
		question := dataset.Question{Text: "SELECT true"}
		first := b.startInspection(t.Context(), log)
		first.facts.Remember(question, true)
		b.finishInspection(&first, &fidelity.Report{})

		change(b, log)
		isKnown := b.startInspection(t.Context(), log).facts.Recall(question) != nil
		if want := name == "nothing"; isKnown != want {
			t.Errorf("%s changed: the answer is known: %t, want %t", name, isKnown, want)
		}
	}
}
