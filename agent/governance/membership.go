package governance

import (
	"cmp"
	"context"
	"maps"
	"net"
	"strconv"
	"strings"
	"time"

	"foreshadow/cluster/person"
	"foreshadow/cluster/signature"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/sqlerr"
)

// membership plans a change to an account's members. The plan shows approvers the login, person and role.
func (p Planner) membership(q *state.Propose, st ast.AlterAccount) (plan map[string]string, err error) {
	q.Target.Source = ""
	q.Args = map[string]string{state.ArgAccount: st.Account, state.ArgLogin: st.Member}
	m, known := p.o.Cluster.Local.Member(st.Member)
	switch {
	case st.Add:
		q.Kind = state.AddPerson
		st.Person = strings.TrimSpace(st.Person)
		unnamed := st.Person == ""
		if unnamed && known && m.Account == "" {
			return nil, sqlerr.New(sqlerr.ObjectNotInState, "login \"%s\" would have its old password again", st.Member).
				WithHint("Name the person to issue a new password: ALTER ACCOUNT %s ADD MEMBER %s PERSON 'first and last name'.",
					st.Account, st.Member)
		}
		if unnamed { // as in release 1, the operator sets the first password
			q.Kind, st.Person = state.AddMember, st.Member
		}
		q.Args[state.ArgPerson], q.Args[state.ArgRole] = st.Person, cmp.Or(st.Role, st.Member)
		plan = maps.Clone(q.Args)
		if unnamed {
			plan["first_password"] = "set by the operator of any agent, who could sign in with it"
		}
		return plan, p.checkNew(st)
	case st.Reset:
		q.Kind = state.ResetPassword
		q.Args[state.ArgPerson] = m.Person
		return q.Args, nil
	default:
		q.Kind = state.DropMember
		plan = map[string]string{"drop": st.Member, state.ArgAccount: st.Account, state.ArgPerson: m.Person}
		return plan, p.checkRemaining(m, st.Account)
	}
}

// checkRemaining refuses to drop the last member of an account who can approve. The remaining members have not chosen a
// password yet, and might never do so.
func (p Planner) checkRemaining(leaving state.Member, account string) error {
	if leaving.Account != account { // the state machine rejects this
		return nil
	}
	for _, m := range p.o.Cluster.Local.Members() {
		if d, ok := p.o.Cluster.Local.Decider(m.Login); ok && d.Account == account && d.Login != leaving.Login && d.Until == 0 {
			return nil
		}
	}
	return sqlerr.New(sqlerr.ObjectNotInState, "no other member of account %s has chosen a password", account).
		WithHint("Add another member first, who must sign in and choose a password with \\password in psql.")
}

// checkNew rejects a person who is in the other account under any spelling, or whose name has no letter. It also
// rejects a login with a space, which could be the governance name of a reader login whose password an operator
// controls.
func (p Planner) checkNew(st ast.AlterAccount) error {
	if strings.Contains(st.Member, " ") {
		return sqlerr.New(sqlerr.InvalidName, "login \"%s\" has a space in it", st.Member)
	}
	if person.Key(st.Person) == "" {
		return sqlerr.New(sqlerr.InvalidParameterValue, "\"%s\" names no person", st.Person).
			WithHint("ALTER ACCOUNT %s ADD MEMBER %s PERSON 'first and last name'.", st.Account, st.Member)
	}
	for _, m := range p.o.Cluster.Local.Members() {
		if m.Account != "" && m.Account != st.Account && person.Same(m.Person, st.Person) {
			r := state.SamePerson(st.Person, m)
			return sqlerr.New(r.Code, "%s", r.Message).WithHint("%s", r.Hint)
		}
	}
	return nil
}

// resolution plans the manual resolution of a request whose agent is not coming back.
func (p Planner) resolution(
	ctx context.Context, q *state.Propose, st ast.ResolveRequest,
) (plan map[string]any, err error) {
	r, err := p.o.Cluster.Local.Request(st.ID)
	if err != nil {
		return nil, err
	}
	outcome := "failed"
	if st.Executed {
		outcome = "executed"
	}
	q.Kind, q.Target.Source, q.Target.SystemID = state.ResolveRequest, r.Target.Source, r.Target.SystemID
	q.Args = map[string]string{state.ArgRequest: strconv.FormatUint(st.ID, 10), state.ArgOutcome: outcome}
	plan = map[string]any{"resolve": st.ID, "as": outcome, "statement": r.Statement, "target": r.Target.String(),
		"hash": r.Hash}
	agents, err := p.o.Cluster.ClusterMembers(ctx)
	for _, a := range agents {
		if a.ID == r.Target.Agent && a.Reached {
			plan["note"] = "agent " + a.ID + " is reachable: it is still executing the request and will record the result"
		}
	}
	return plan, err
}

// key plans ALTER ACCOUNT ... KEY. The state machine rejects invalid keys.
func (p Planner) key(q *state.Propose, st ast.AlterKey) map[string]string {
	q.Kind, q.Target.Source = state.DropKey, ""
	if st.Add {
		q.Kind = state.AddKey
	}
	q.Args = map[string]string{state.ArgAccount: st.Account, state.ArgLogin: st.Member, state.ArgKey: st.Key}
	plan := map[string]string{"fingerprint": st.Key}
	if key, err := signature.ParseKey(st.Key); err == nil { // strip the key's comment
		q.Args[state.ArgKey], plan["fingerprint"] = key.String(), key.Fingerprint()
	}
	maps.Copy(plan, q.Args)
	return plan
}

// signatures plans ALTER CLUSTER REQUIRE SIGNATURES. The request includes the list of keys, so both accounts approve
// that too.
func (p Planner) signatures(q *state.Propose, st ast.RequireSignatures) map[string]any {
	q.Kind, q.Target.Source = state.WaiveSignatures, ""
	if !st.Required {
		return map[string]any{"signatures": "no longer required"}
	}
	q.Kind, q.Args = state.RequireSignatures, map[string]string{state.ArgKeys: p.o.Cluster.Local.KeyList()}
	return map[string]any{"signatures": "required", "keys": strings.Split(q.Args[state.ArgKeys], ", ")}
}

// cluster plans a change to the cluster's agents or to its clock.
func (p Planner) cluster(ctx context.Context, q *state.Propose, st ast.AlterCluster) (map[string]any, error) {
	q.Target.Source = ""
	q.Args = map[string]string{state.ArgAgent: st.Agent}
	plan := map[string]any{"agent": st.Agent}
	switch st.Change {
	case ast.AddAgent, ast.MoveAgent:
		q.Kind = state.AddAgent
		if st.Change == ast.MoveAgent {
			q.Kind = state.MoveAgent
		}
		return placeAgents(q, append([]ast.AgentAddress{{Agent: st.Agent, Address: st.Address}}, st.More...))
	case ast.DropAgent:
		q.Kind, plan = state.DropAgent, p.dropAgent(st.Agent)
	case ast.ResetTime:
		ahead := p.o.Cluster.Ahead(ctx)
		if ahead == 0 {
			return nil, sqlerr.New(sqlerr.ObjectNotInState, "the cluster's time is not ahead of the agents' clocks")
		}
		q.Kind = state.ResetTime
		q.Args = map[string]string{state.ArgBack: strconv.FormatInt(ahead.Milliseconds(), 10)}
		plan = map[string]any{"back_by": ahead.Round(time.Second).String(),
			"note": "every other open request becomes stale"}
	}
	return plan, nil
}

// placeAgents sets the arguments of a request that adds or moves agents, and returns its plan.
func placeAgents(q *state.Propose, agents []ast.AgentAddress) (map[string]any, error) {
	var names, addresses []string
	byName := map[string]string{}
	for _, a := range agents {
		host, port, err := net.SplitHostPort(a.Address)
		switch {
		case err != nil || host == "" || port == "" || strings.Contains(a.Address, state.ListSeparator):
			return nil, sqlerr.New(sqlerr.InvalidParameterValue, "%q is not an address of the form host:port", a.Address)
		case strings.Contains(a.Agent, state.ListSeparator):
			return nil, sqlerr.New(sqlerr.InvalidName, "%q is not the name of an agent", a.Agent)
		}
		names, addresses, byName[a.Agent] = append(names, a.Agent), append(addresses, a.Address), a.Address
	}
	q.Args[state.ArgAgent] = strings.Join(names, state.ListSeparator)
	q.Args[state.ArgAddress] = strings.Join(addresses, state.ListSeparator)
	if len(agents) == 1 {
		return map[string]any{"agent": names[0], "address": addresses[0]}, nil
	}
	return map[string]any{"agents": byName}, nil
}
