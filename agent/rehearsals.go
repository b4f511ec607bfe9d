package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

// Rehearser lets the SQL engine rehearse on predictive instances.
type Rehearser struct {
	*rehearse.Runner
	// These are set only in the copy that the engine uses.
	role    func(ctx context.Context, user, instance string) (string, error)
	mayTest func(login engine.Login, instance string) error
}

// tester checks that a login may run tests and loads on an instance. It returns the zero value for a member of the
// accounts.
func (r Rehearser) tester(ctx context.Context, login engine.Login, instance string) (rehearse.Tester, error) {
	if login.Account != "" {
		return rehearse.Tester{}, nil
	}
	if err := r.mayTest(login, instance); err != nil {
		return rehearse.Tester{}, err
	}
	role, err := r.role(ctx, login.User, instance)
	return rehearse.Tester{Login: login.Name, Role: role}, err
}

// Rehearse runs a load, drill or release test. It is restricted to account members and logins with a test grant,
// because rehearsals use host resources and modify the instance.
func (r Rehearser) Rehearse(
	ctx context.Context, login engine.Login, st ast.Statement, d time.Duration,
) ([][]any, string, error) {
	var p *rehearse.Report
	var err error
	switch st := st.(type) {
	case ast.RunLoad:
		q := rehearse.LoadRequest{Instance: st.Name, Duration: d, Params: values(st.Params)}
		if q.Tester, err = r.tester(ctx, login, st.Name); err == nil {
			p, err = r.Load(ctx, q)
		}
	case ast.RunDrill:
		if login.Account == "" {
			return nil, "", sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to rehearse on predictive instances").
				WithDetail("Only members of the two accounts may run drills.")
		}
		p, err = r.Drill(ctx, rehearse.DrillRequest{Instance: st.Name, Params: values(st.Params)})
	case ast.TestRelease:
		q := rehearse.ReleaseRequest{Instance: st.Name, Script: st.Script, Params: values(st.Params)}
		if q.Tester, err = r.tester(ctx, login, st.Name); err == nil {
			q.Role, err = r.role(ctx, login.User, st.Name) // can differ from the session's role, as members need none to connect
		}
		if err == nil {
			p, err = r.Release(ctx, q)
		}
	}
	if err != nil {
		return nil, "", err
	}
	if p.Kind == rehearse.Load {
		return rehearsalStatements(*p), verdict(p), nil
	}
	return rehearsalSteps(*p), verdict(p), nil
}

func verdict(p *rehearse.Report) string {
	return fmt.Sprintf("rehearsal %d: %s: %s", p.ID, p.Verdict, p.Reason)
}

// view shows only the rehearsals of the current database, since they name its tables.
func (r Rehearser) view(d *Database, lines func(rehearse.Report) [][]any) engine.View {
	return func(_ context.Context, login engine.Login) (rows [][]any, err error) {
		for _, p := range r.Reports() {
			if p.Source == d.Name {
				rows = append(rows, lines(redactReport(login, p))...)
			}
		}
		return rows, nil
	}
}

// redactReport removes text that can contain row values, such as migrations and PostgreSQL errors. Account members, who may
// read every row of an instance, see everything. So does the login that ran the test with its own role.
func redactReport(login engine.Login, p rehearse.Report) rehearse.Report {
	if login.Account != "" || p.Tester != (rehearse.Tester{}) && p.Tester == (rehearse.Tester{Login: login.Name, Role: login.Role}) {
		return p
	}
	p.Reason, p.Steps = "", slices.Clone(p.Steps)
	for i := range p.Steps {
		p.Steps[i].Text, p.Steps[i].Detail = "", ""
	}
	return p
}

func rehearsalLine(p rehearse.Report) [][]any {
	var peak, growth, lag any
	if n := p.Needs; n != nil {
		peak, growth, lag = n.DiskPeak, n.DiskGrowth, nullIfNegative(n.ReplicaLag)
	}
	var covered, matched, unplanned any
	if f := p.Fidelity; f != nil {
		covered, matched, unplanned = nullIfNegative(f.Covered), nullIfNegative(f.Matched), f.Unplanned
	}
	return [][]any{{p.ID, p.Kind, p.Instance, p.Source, timeOrNull(p.Horizon), p.StartedAt, p.EndedAt, p.Verdict,
		nullIfZero(p.Reason), nullIfZero(max(p.Headroom, 0)), timeOrNull(p.P10), timeOrNull(p.P50), timeOrNull(p.P90), peak, growth, lag,
		covered, matched, unplanned}}
}

func rehearsalStatements(p rehearse.Report) (rows [][]any) {
	for _, s := range p.Statements {
		if s.Calls == 0 {
			s.P50, s.P95, s.P99 = -1, -1, -1
		}
		var perCall, primary, share any
		if s.Calls > s.Errors {
			perCall = float64(s.Rows) / float64(s.Calls-s.Errors)
		}
		if s.Primary != nil {
			primary, share = s.Primary.RowsPerCall, s.Primary.TimeShare
		}
		rows = append(rows, []any{p.ID, s.Phase, nullIfZero(s.Text), s.Calls, s.Errors, s.Rows, nullIfNegative(s.P50),
			nullIfNegative(s.P95), nullIfNegative(s.P99), nullIfZero(s.Plan), nullIfZero(s.Note), perCall, primary, share})
	}
	return rows
}

func rehearsalSteps(p rehearse.Report) (rows [][]any) {
	for i, s := range p.Steps {
		rows = append(rows, []any{p.ID, int64(i + 1), s.Phase, nullIfZero(s.Text), nullIfZero(s.Lock), nullIfNegative(s.Duration),
			nullIfNegative(s.Waited), nullIfNegative(s.Held), nullIfNegative(s.Blocked), nullIfNegative(s.LongestBlock), nullIfNegative(s.Rewritten),
			nullIfNegative(s.WAL), nullIfZero(s.Verdict), nullIfZero(s.Detail)})
	}
	return rows
}
