package judge

import (
	"context"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
)

func TestOnlyAPassThatMayHarmReadersNamesUnreadStandbys(t *testing.T) {
	t.Parallel()
	for kind, isNamed := range map[string]bool{"index": true, "column": true, "default": false, "constraint": false} {
		record := healthyRecord(Script)
		removes(onOrders(kind))(&record)
		record.Activity.Standbys.Unread = 2

		got := Decide(record, limits)
		if got.Verdict != pass || strings.Contains(got.Reason, "failed. Standbys: the primary has 2 standbys") != isNamed {
			t.Errorf("removed %s: got %s: %s, want a pass that names the standbys = %t", kind, got.Verdict, got.Reason, isNamed)
		}
	}
}

func TestExclusiveLockBlocksTheReadersOfAStandby(t *testing.T) {
	t.Parallel()
	reader := simulatedStatement{table: "orders", column: "a", calls: 1000}
	for mode, want := range map[risk.Lock]string{risk.AccessExclusive: "blocks reads on standby db2", risk.Share: "no lock blocks"} {
		record := simulate(t, []simulatedStatement{reader}, simulatedMigration{edit: holds(mode, time.Minute)})
		standby := activity.Standby{Name: "db2", Now: record.Activity.Now, Earlier: record.Activity.Earlier}
		source := rehearsal.Source{Usage: func() []forecast.RoleUsage { return nil },
			Standbys: func(context.Context) (activity.Standbys, error) {
				return activity.Standbys{Known: []activity.Standby{standby}}, nil
			}}

		var err error
		runner := &rehearsal.Runner{Options: rehearsal.Options{Now: time.Now}}
		record.Projection, err = load.Project(t.Context(), runner, source, time.Now(), load.Options{Projected: true, WithStandbys: true}, true)
		if err != nil {
			t.Fatal(err)
		}
		record.Projection.AddStandbys()

		if got := Decide(record, limits); !strings.Contains(got.Reason, want) {
			t.Errorf("%s: got %s: %s, want %q", mode, got.Verdict, got.Reason, want)
		}
	}
}
