package governance

import (
	"cmp"
	"context"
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
func (p Planner) membership(q *state.Propose, st ast.AlterAccount) (*memberPlan, error) {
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

		plan := &memberPlan{Account: st.Account, Login: st.Member, Role: cmp.Or(st.Role, st.Member)}
		if unnamed { // as in release 1, the operator sets the first password
			q.Kind = state.AddMember
			st.Person = st.Member
			plan.FirstPassword = "set by the operator of any agent, who could sign in with it"
		}
		plan.Person = st.Person
		q.Args[state.ArgPerson] = plan.Person
		q.Args[state.ArgRole] = plan.Role
		return plan, p.checkNew(st)
	case st.Reset:
		q.Kind = state.ResetPassword
		q.Args[state.ArgPerson] = m.Person
		return &memberPlan{Account: st.Account, Login: st.Member, Person: m.Person}, nil
	default:
		q.Kind = state.DropMember
		return &memberPlan{Account: st.Account, Drop: st.Member, Person: m.Person}, p.checkRemaining(m, st.Account)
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
func (p Planner) resolution(ctx context.Context, q *state.Propose, st ast.ResolveRequest) (*resolutionPlan, error) {
	r, err := p.o.Cluster.Local.Request(st.ID)
	if err != nil {
		return nil, err
	}
	outcome := "failed"
	if st.Executed {
		outcome = "executed"
	}
	q.Kind = state.ResolveRequest
	q.Target.Source = r.Target.Source
	q.Target.SystemID = r.Target.SystemID
	q.Args = map[string]string{state.ArgRequest: strconv.FormatUint(st.ID, 10), state.ArgOutcome: outcome}

	plan := &resolutionPlan{Request: st.ID, Outcome: outcome, Statement: r.Statement, Target: r.Target.String(),
		Hash: r.Hash}
	agents, err := p.o.Cluster.ClusterMembers(ctx)
	for _, a := range agents {
		if a.ID == r.Target.Agent && a.Reached {
			plan.Note = "agent " + a.ID + " is reachable: it is still executing the request and will record the result"
		}
	}
	return plan, err
}

// key plans ALTER ACCOUNT ... KEY. The state machine rejects invalid keys.
func (p Planner) key(q *state.Propose, st ast.AlterKey) keyPlan {
	q.Target.Source = ""
	q.Kind = state.DropKey
	if st.Add {
		q.Kind = state.AddKey
	}

	plan := keyPlan{Account: st.Account, Login: st.Member, Key: st.Key, Fingerprint: st.Key}
	if key, err := signature.ParseKey(st.Key); err == nil { // strip the key's comment
		plan.Key = key.String()
		plan.Fingerprint = key.Fingerprint()
	}
	q.Args = map[string]string{state.ArgAccount: st.Account, state.ArgLogin: st.Member, state.ArgKey: plan.Key}
	return plan
}

// signatures plans ALTER CLUSTER REQUIRE SIGNATURES. The request includes the list of keys, so both accounts approve
// that too.
func (p Planner) signatures(q *state.Propose, st ast.RequireSignatures) signaturesPlan {
	q.Target.Source = ""
	if !st.Required {
		q.Kind = state.WaiveSignatures
		return signaturesPlan{Signatures: "no longer required"}
	}

	keys := p.o.Cluster.Local.KeyList()
	q.Kind = state.RequireSignatures
	q.Args = map[string]string{state.ArgKeys: keys}
	return signaturesPlan{Signatures: "required", Keys: strings.Split(keys, ", ")}
}

// cluster plans a change to the cluster's agents or to its clock.
func (p Planner) cluster(ctx context.Context, q *state.Propose, st ast.AlterCluster) (any, error) {
	q.Target.Source = ""
	q.Args = map[string]string{state.ArgAgent: st.Agent}
	switch st.Change {
	case ast.AddAgent:
		q.Kind = state.AddAgent
	case ast.MoveAgent:
		q.Kind = state.MoveAgent
	case ast.DropAgent:
		q.Kind = state.DropAgent
		return p.dropAgent(st.Agent), nil
	case ast.ResetTime:
		ahead := p.o.Cluster.Ahead(ctx)
		if ahead == 0 {
			return nil, sqlerr.New(sqlerr.ObjectNotInState, "the cluster's time is not ahead of the agents' clocks")
		}
		q.Kind = state.ResetTime
		q.Args = map[string]string{state.ArgBack: strconv.FormatInt(ahead.Milliseconds(), 10)}
		return resetTimePlan{BackBy: ahead.Round(time.Second).String(), Note: "every other open request becomes stale"}, nil
	}
	return placeAgents(q, append([]ast.AgentAddress{{Agent: st.Agent, Address: st.Address}}, st.More...))
}

// placeAgents sets the arguments of a request that adds or moves agents, and returns its plan.
func placeAgents(q *state.Propose, agents []ast.AgentAddress) (*placementPlan, error) {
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
		names = append(names, a.Agent)
		addresses = append(addresses, a.Address)
		byName[a.Agent] = a.Address
	}

	q.Args[state.ArgAgent] = strings.Join(names, state.ListSeparator)
	q.Args[state.ArgAddress] = strings.Join(addresses, state.ListSeparator)
	if len(agents) == 1 {
		return &placementPlan{Agent: names[0], Address: addresses[0]}, nil
	}
	return &placementPlan{Agents: byName}, nil
}
