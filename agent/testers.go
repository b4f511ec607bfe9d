package agent

import (
	"context"
	"slices"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// grantTest plans GRANT TEST and REVOKE TEST. The instance need not exist, because a policy may build it later.
func (p Planner) grantTest(ctx context.Context, q *state.Propose, st ast.GrantTest) (map[string]string, error) {
	g := state.TestGrant{Source: q.Target.Source, Instance: st.Instance, Login: st.Login}
	plan := map[string]string{"login": g.Login, "instance": g.Instance, "database": g.Source, "may": "nothing more"}
	if st.Revoke {
		if _, ok := findGrant(p.node.TestGrants(), g); !ok {
			return nil, sqlerr.New(sqlerr.UndefinedObject, "login %q has no right to test on predictive instance %q", g.Login,
				g.Instance).WithHint("foreshadow.test_grants lists the rights in this database.")
		}
	} else {
		login, err := p.logins.Login(ctx, st.Login)
		if err != nil || login.Account != "" || login.User != st.Login {
			return nil, sqlerr.New(sqlerr.UndefinedObject, "%q is not a read-only login of this agent", st.Login).
				WithHint("Add it with foreshadow passwd. Members of the accounts need no grant.")
		}
		if source, err := p.instances.Source(st.Instance); err == nil && source != g.Source {
			return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q belongs to another database", st.Instance).
				WithHint("Connect to the database that it was built from.")
		}
		g.Role = login.Role
		plan["role"], plan["may"] = g.Role, "TEST RELEASE and RUN LOAD with the privileges of its role, also after a rebuild"
	}
	q.SetTestGrant(g)
	q.Kind = p.node.ModelKind(q.Target.Source)
	return plan, nil
}

func findGrant(grants []state.TestGrant, wanted state.TestGrant) (state.TestGrant, bool) {
	i := slices.IndexFunc(grants, func(g state.TestGrant) bool {
		return g.Source == wanted.Source && g.Instance == wanted.Instance && g.Login == wanted.Login
	})
	if i < 0 {
		return state.TestGrant{}, false
	}
	return grants[i], true
}

// mayTest checks that a read-only login may test on an instance. FREEZE suspends the grant, so that one person can stop
// testing. The grant lapses if the users file assigns the login another role.
func (i Instances) mayTest(login engine.Login, name string) error {
	source, err := i.orchestrator.Source(name)
	if err != nil {
		return err
	}
	denied := sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to rehearse on predictive instance %q", name)
	hint := "Both accounts can approve GRANT TEST ON PREDICTIVE INSTANCE " + quote.Ident(name) + " TO " +
		quote.Ident(login.User) + "."
	g, ok := findGrant(i.logins.TestGrants(), state.TestGrant{Source: source, Instance: name, Login: login.User})
	_, frozen := i.logins.Frozen()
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

// testGrants is the view foreshadow.test_grants.
func (v Views) testGrants(d *Database) (rows [][]any) {
	for _, g := range v.cluster.TestGrants() {
		if g.Source == d.Name {
			rows = append(rows, []any{g.Instance, g.Login, g.Role, int64(g.Request)})
		}
	}
	return rows
}
