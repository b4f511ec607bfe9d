package governance

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/mirror"
	"foreshadow/cluster/state"
)

func TestScheduledRunWaitsForCapture(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := config.Default()
	if err != nil {
		t.Fatal(err)
	}
	s.Source.DSN, s.Server.DataDir = "host="+dir+" dbname=shop", dir
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	set := database.New(database.Options{Settings: s, Mirror: &mirror.Mirror{}, Log: log})
	defer set.Close()
	if err := set.OpenKnown(t.Context()); err != nil {
		t.Fatal(err)
	}

	rt := NewPolicyRuntime(PolicyRuntimeOptions{Databases: set})
	for _, do := range []string{"CREATE SNAPSHOT day AS OF 'today'", "CREATE PREDICTIVE INSTANCE day AS OF 'today'"} {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		d := policy.Definition{Source: "shop", Every: "@daily", Do: do}
		if _, err := rt.Act(ctx, state.Policy{}, d, time.Now()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: error = %v, want it to wait until the deadline", do, err)
		}
	}
}

func TestReleaseNamesAreUnique(t *testing.T) {
	t.Parallel()
	if a, b := releaseName(), releaseName(); a == b {
		t.Errorf("releaseName returned %s twice, want different names", a)
	}
}
