package load

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/forecast"
)

func TestStandbysAddTheirQueriesButNoLoadOfThePrimary(t *testing.T) {
	t.Parallel()
	now := time.Now()
	usage := func(role, text string) forecast.RoleUsage {
		return forecast.RoleUsage{Role: role, Fingerprint: text, Text: text, Calls: 600, Rows: 600, Ms: 60, Readings: 9, LastCall: now}
	}
	const shared, search, write = "SELECT a FROM t WHERE id = $1", "SELECT id FROM t WHERE a = $1", "DELETE FROM t WHERE id = $1"
	standby := activity.Standby{Name: "db2", Earlier: activity.Reading{At: now.Add(-time.Minute)},
		Now: activity.Reading{At: now, Usage: []forecast.RoleUsage{usage("bi", shared), usage("bi", search), usage("web", write)}}}
	source := rehearsal.Source{
		Usage: func() []forecast.RoleUsage { return []forecast.RoleUsage{usage("web", shared)} },
		Standbys: func(context.Context) (activity.Standbys, error) {
			return activity.Standbys{Known: []activity.Standby{standby}}, nil
		}}

	runner := &rehearsal.Runner{Options: rehearsal.Options{Now: time.Now}}
	p, err := Project(t.Context(), runner, source, now, Options{Projected: true, WithStandbys: true}, true)
	if err != nil {
		t.Fatal(err)
	}
	p.AddRare()
	p.AddStandbys()

	var got []string
	for i, s := range p.Statements {
		got = append(got, fmt.Sprintf("%s by %v %s: %.0f %% of the primary's time, rate %v of %v", s.Text, s.Roles, p.standbyUse(i),
			100*p.baseline(i).TimeShare, s.Rate, p.TotalRate(i)))
	}
	want := []string{shared + " by [web bi] also on standby db2: 100 % of the primary's time, rate 0 of 10",
		search + " by [bi] on standby db2: 0 % of the primary's time, rate 0 of 10"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("statements (-want +got):\n%s", diff)
	}
}
