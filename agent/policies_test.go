package agent

import (
	"context"
	"errors"
	"testing"
	"time"

	"foreshadow/agent/governance/policy"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/cluster/state"
)

// TestBehindSchedule has capture be behind when a policy is due: whatever reads the past begins when that is here.
func TestBehindSchedule(t *testing.T) {
	t.Parallel()
	db, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir(), MemoryLimit: "1GB", Threads: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	idle, err := ingest.New(ingest.Options{Source: new(capture.Source), Store: db})
	if err != nil {
		t.Fatal(err)
	}
	a := &Agent{databases: &Set{all: []*Database{{Name: "shop", Ingest: idle}}}}
	for _, do := range []string{"CREATE SNAPSHOT day AS OF 'today'", "CREATE PREDICTIVE INSTANCE day AS OF 'today'"} {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		d := policy.Definition{Source: "shop", Every: "@daily", Do: do}
		if _, err := a.act(ctx, state.Policy{}, d, time.Now()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s did not wait: %v", do, err)
		}
	}
}
