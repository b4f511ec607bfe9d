package cluster

import (
	"cmp"
	"context"
	"slices"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// views read this agent's copy, which may lag behind by what is on its way.
type views struct {
	id  string // the agent's
	fsm *replica
}

// viewedPages is how far the views go back into the archive, some thousands of decisions: they hold in memory what they
// show.
const viewedPages = 32

// Request gives a request as this agent knows it, however old it is.
func (v views) Request(id uint64) (r state.Request, err error) {
	archived := false
	v.fsm.read(func(s *state.State) {
		var refusal *state.Refusal
		r, refusal = s.Request(id)
		err, archived = refused(refusal), s.InArchive(id)
	})
	if !archived {
		return r, err
	}
	if r, err = v.fsm.pages.Request(id); err != nil {
		return r, sqlerr.New(sqlerr.ObjectNotInState, "request %d cannot be read from the archive: %s", id, err).
			WithHint("Try again later, or on another agent.")
	}
	return r, nil
}

// Recent gives the requests that are not in the archive, by number. All that are not decided are among them.
func (v views) Recent() []state.Request { return look(v.fsm, (*state.State).Requests) }

// Requests gives the requests, by number, as far back as the views go.
func (v views) Requests() []state.Request {
	var recent []state.Request
	var old state.Mark
	v.fsm.read(func(s *state.State) { recent, old = s.Requests(), s.Archived() })
	var out []state.Request
	for _, p := range v.fsm.pages.Latest(old, viewedPages) {
		for _, r := range p.Requests {
			out = append(out, *r)
		}
	}
	out = append(out, recent...)
	slices.SortFunc(out, func(a, b state.Request) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Missing names the accounts that have still to approve a request, "" if none.
func (v views) Missing(id uint64) string {
	return look(v.fsm, func(s *state.State) string { return s.Missing(id) })
}

// Approval is a row of foreshadow.approvals. Signed is what its signature was made for, "" without one.
type Approval struct {
	RequestID uint64
	state.Approval
	Signed string
}

// Approvals gives every approval, revoked ones included.
func (v views) Approvals() (out []Approval) {
	requests := v.Requests()
	v.fsm.read(func(s *state.State) {
		for _, r := range requests {
			for i, a := range r.Approvals {
				row := Approval{RequestID: r.ID, Approval: a}
				if a.Signature != "" {
					row.Signed = s.Signed(&r, i)
				}
				out = append(out, row)
			}
		}
	})
	return out
}

// Keys gives the keys of approvers, dropped ones included.
func (v views) Keys() []state.Key { return look(v.fsm, (*state.State).Keys) }

// SignaturesRequired reports whether every approval must be signed.
func (v views) SignaturesRequired() bool { return look(v.fsm, (*state.State).SignaturesRequired) }

// KeyList names the keys that count, as a request to require signatures has to.
func (v views) KeyList() string { return look(v.fsm, (*state.State).KeyList) }

// ToSign gives the line that a login signs to approve a request, and the type of its newest key; "" when it cannot.
func (v views) ToSign(id uint64, login string) (line, keyType string) {
	v.fsm.read(func(s *state.State) { line, keyType = s.ToSign(id, login) })
	return line, keyType
}

// AccountView is a row of foreshadow.accounts.
type AccountView struct {
	state.Account
	Members int
}

// Accounts gives the two accounts; none before Bootstrap.
func (v views) Accounts() (out []AccountView) {
	v.fsm.read(func(s *state.State) {
		for _, a := range s.Accounts() {
			out = append(out, AccountView{Account: a, Members: s.MembersOf(a.Name)})
		}
	})
	return out
}

// Members gives every login without its verifier; reading logins have no account.
func (v views) Members() []state.Member {
	out := look(v.fsm, (*state.State).Members)
	for i := range out {
		out[i].Verifier = ""
	}
	return out
}

// Member gives one login without its verifier, and whether it is enrolled.
func (v views) Member(login string) (m state.Member, ok bool) {
	v.fsm.read(func(s *state.State) { m, ok = s.Member(login) })
	m.Verifier = ""
	return m, ok
}

// Decider gives a login that is a member of an account and has a password as one, without its verifier.
func (v views) Decider(login string) (m state.Member, ok bool) {
	v.fsm.read(func(s *state.State) { m, ok = s.Member(login) })
	ok = ok && m.Account != "" && m.Verifier != ""
	m.Verifier = ""
	return m, ok
}

// Audit gives the audit entries, as far back as the views go.
func (v views) Audit() (out []state.AuditEntry) {
	var recent []state.AuditEntry
	var old state.Mark
	v.fsm.read(func(s *state.State) { recent, old = s.Audit(0), s.Archived() })
	for _, p := range v.fsm.pages.Latest(old, viewedPages) {
		out = append(out, p.Entries...)
	}
	return append(out, recent...)
}

// Model gives the replicated model of a source of this agent.
func (v views) Model(source string) state.Model {
	return look(v.fsm, func(s *state.State) state.Model { return s.Model(v.id, source) })
}

// ModelKind is the kind of request that sets parameters of a model of this agent.
func (v views) ModelKind(source string) state.Kind {
	if v.Model(source).Initialized {
		return state.AlterModel
	}
	return state.InitializeModel
}

// TestGrants gives the reading logins of this agent that may test on its instances.
func (v views) TestGrants() []state.TestGrant {
	return look(v.fsm, func(s *state.State) []state.TestGrant { return s.TestGrants(v.id) })
}

// MaskingRules gives the decisions about masking the columns of a source of this agent, oldest first. primary is its
// system identifier.
func (v views) MaskingRules(primary, source string) []state.MaskingRule {
	return look(v.fsm, func(s *state.State) []state.MaskingRule { return s.MaskingRules(v.id, primary, source) })
}

// Instances gives what was approved into being, on every agent; those that ended included.
func (v views) Instances() []state.Instance { return look(v.fsm, (*state.State).Instances) }

// Policies gives the policies of every agent, by agent and name.
func (v views) Policies() []state.Policy { return look(v.fsm, (*state.State).Policies) }

// Policy gives a policy of this agent.
func (v views) Policy(name string) (p state.Policy, ok bool) {
	all := v.Policies()
	i := slices.IndexFunc(all, func(p state.Policy) bool {
		return p.Request.Target.Agent == v.id && p.Request.Target.Name == name
	})
	if i < 0 {
		return p, false
	}
	return all[i], true
}

// Versions gives the current base versions of what a request of this agent's would stand on.
func (v views) Versions(k state.Kind, t state.Target) map[string]uint64 {
	t.Agent = v.id
	return look(v.fsm, func(s *state.State) map[string]uint64 { return s.Versions(k, t) })
}

// Frozen reports whether governance is frozen, and why.
func (v views) Frozen() (reason string, frozen bool) {
	v.fsm.read(func(s *state.State) { reason, frozen = s.Frozen() })
	return reason, frozen
}

// ClusterID is the cluster's random id; "" before Bootstrap.
func (v views) ClusterID() string { return look(v.fsm, (*state.State).Cluster) }

// ID is this agent's id.
func (v views) ID() string { return v.id }

// Watch gives the requests that change from now on, until ctx ends; then the channel is closed. After a start it also
// gives changes that are replayed from the log.
func (v views) Watch(ctx context.Context) <-chan state.Event { return v.fsm.watch(ctx) }
