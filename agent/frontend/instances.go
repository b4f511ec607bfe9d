package frontend

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/governance/login"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/orchestrator/succession"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/catalog"
	"foreshadow/sql/engine"
	"foreshadow/sql/quote"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// InstancesOptions configures an Instances.
type InstancesOptions struct {
	Logins       login.Logins
	Mirror       *mirror.Mirror
	Orchestrator *orchestrator.Orchestrator
	Successors   *succession.Service
}

// Instances connects sessions to predictive instances.
type Instances struct{ o InstancesOptions }

// NewInstances returns an Instances.
func NewInstances(o InstancesOptions) Instances { return Instances{o: o} }

// Exists reports whether an instance or a successor has the name.
func (i Instances) Exists(_ context.Context, name string) (bool, error) {
	return i.o.Orchestrator.Exists(name) || i.o.Successors.Exists(name), nil
}

// Connect connects as the login's role, so access is governed by the grants that the instance copied from the primary
// when it was built.
func (i Instances) Connect(
	ctx context.Context, l engine.Login, name string, s session.Startup,
) (*session.Proxy, error) {
	if i.o.Successors.Exists(name) {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "\"%s\" is a successor of the primary and does not accept connections through the agent", name).
			WithHint("SELECT * FROM foreshadow.successors shows whether it is ready.")
	}
	role, err := i.role(ctx, l.User, name)
	if err != nil {
		return nil, err
	}
	c, err := i.o.Orchestrator.Dial(ctx, name, role, s.Params)
	if err != nil {
		return nil, err
	}
	c.Proxy.Cancel = c.Cancel
	return c.Proxy, nil
}

// role returns a user's role in an instance. The role must still exist on the primary and be allowed to connect to the
// instance's source database.
func (i Instances) role(ctx context.Context, user, name string) (string, error) {
	source, err := i.o.Orchestrator.Source(name)
	if err != nil {
		return "", err
	}
	l, err := i.o.Logins.Login(ctx, user)
	if err != nil || l.Role == catalog.Approver {
		return l.Role, err
	}
	return l.Role, i.o.Mirror.MayConnect(ctx, l.Role, source)
}

// mayTest checks that a read-only login may test on an instance. FREEZE suspends the grant, so that one person can stop
// testing. The grant lapses if the users file assigns the login another role.
func (i Instances) mayTest(login engine.Login, name string) error {
	source, err := i.o.Orchestrator.Source(name)
	if err != nil {
		return err
	}
	denied := sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to rehearse on predictive instance %q", name)
	hint := "Both accounts can approve GRANT TEST ON PREDICTIVE INSTANCE " + quote.Ident(name) + " TO " +
		quote.Ident(login.User) + "."
	g, ok := state.FindTestGrant(i.o.Logins.TestGrants(), state.TestGrant{Source: source, Instance: name, Login: login.User})
	_, frozen := i.o.Logins.Frozen()
	switch {
	case !ok:
		return denied.WithHint("%s", hint)
	case g.Role != login.Role:
		return denied.WithDetail("The right was granted while the login had role %q.", g.Role).WithHint("%s", hint)
	case frozen:
		return denied.WithDetail("Governance is frozen.").WithHint("UNFREEZE restores the right.")
	}
	return nil
}

// Rehearser lets the SQL engine rehearse on predictive instances.
type Rehearser struct {
	runner    *rehearse.Runner
	instances Instances
}

// NewRehearser returns a Rehearser that checks access through instances.
func NewRehearser(runner *rehearse.Runner, instances Instances) Rehearser {
	return Rehearser{runner, instances}
}

// tester checks that a login may run tests and loads on an instance. It returns the zero value for a member of the
// accounts.
func (r Rehearser) tester(ctx context.Context, login engine.Login, instance string) (rehearse.Tester, error) {
	if login.Account != "" {
		return rehearse.Tester{}, nil
	}
	if err := r.instances.mayTest(login, instance); err != nil {
		return rehearse.Tester{}, err
	}
	role, err := r.instances.role(ctx, login.User, instance)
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
		q := rehearse.LoadRequest{Instance: st.Name, Duration: d, Params: st.Params.Map()}
		if q.Tester, err = r.tester(ctx, login, st.Name); err == nil {
			p, err = r.runner.Load(ctx, q)
		}
	case ast.RunDrill:
		if login.Account == "" {
			return nil, "", sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to rehearse on predictive instances").
				WithDetail("Only members of the two accounts may run drills.")
		}
		p, err = r.runner.Drill(ctx, rehearse.DrillRequest{Instance: st.Name, Params: st.Params.Map()})
	case ast.TestRelease:
		q := rehearse.ReleaseRequest{Instance: st.Name, Script: st.Script, Params: st.Params.Map()}
		if q.Tester, err = r.tester(ctx, login, st.Name); err == nil {
			q.Role, err = r.instances.role(ctx, login.User, st.Name) // can differ from the session's role, as members need none to connect
		}
		if err == nil {
			p, err = r.runner.Release(ctx, q)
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

// reports shows only the rehearsals of the current database, since they name its tables.
func (v Views) reports(d *database.Database, lines func(rehearse.Report) [][]any) engine.View {
	return func(_ context.Context, login engine.Login) (rows [][]any, err error) {
		for _, p := range v.o.Rehearsals.Reports() {
			if p.Source == d.Name {
				rows = append(rows, lines(redactReport(login, p))...)
			}
		}
		return rows, nil
	}
}
