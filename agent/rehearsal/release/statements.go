package release

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/statement"
)

// selectLoad sets the forecast load, and adds the other statements that the primary knows.
func (t *measurement) selectLoad(ctx context.Context) (err error) {
	o := t.options.load
	if o.Projected && t.source.Sample != nil {
		t.source.Sample(ctx)
	}
	var usage []*forecast.RoleUsage
	if o.Projected && t.source.Usage != nil {
		usage = sumByStatement(t.source.Usage(), o.Roles)
	}

	o.Omitted = map[string]bool{}
	for _, u := range usage {
		retired := t.options.calledWithin > 0 && t.runner.Now().Sub(u.LastCall) > t.options.calledWithin
		o.Omitted[u.Fingerprint] = retired || u.Text == series.OwnStatement || load.ForeignKeyCheck.MatchString(u.Text)
	}
	if t.Projection, err = load.Project(ctx, t.runner, t.source, t.candidate.Horizon, o, true); err != nil {
		return err
	}
	t.Projection.AddRare(usage, o.Omitted)
	return nil
}

// sumByStatement adds up the usage of the given roles, or of all roles if none is given.
func sumByStatement(usage []forecast.RoleUsage, roles []string) (sums []*forecast.RoleUsage) {
	seen := map[string]*forecast.RoleUsage{}
	for _, u := range usage {
		switch sum := seen[u.Fingerprint]; {
		case len(roles) > 0 && !slices.Contains(roles, u.Role):
		case sum == nil:
			seen[u.Fingerprint] = &u
			sums = append(sums, &u)
		default:
			sum.Calls = sum.Calls + u.Calls
			sum.Ms = sum.Ms + u.Ms
			sum.Rows = sum.Rows + u.Rows
			if u.LastCall.After(sum.LastCall) {
				sum.LastCall = u.LastCall
			}
		}
	}
	return sums
}

// needsJudging reports whether a statement that cannot be replayed is a gap in the test. Maintenance, session commands
// and monitoring queries are not.
func needsJudging(s workload.Skipped) bool {
	if s.Utility {
		parsed, _ := statement.Parse(s.Text)
		return slices.Contains([]string{"CALL", "EXECUTE"}, cmp.Or(parsed.Command, s.Text))
	}
	return !strings.Contains(s.Text, "pg_stat_")
}
