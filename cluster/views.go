package cluster

import (
	"cmp"
	"context"
	"slices"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// Views reads the local replica, which may lag behind the leader.
type Views struct {
	id  string
	fsm *replica
}

// viewedPages limits the views, which are built in memory, to the last few thousand archived decisions.
const viewedPages = 32

// Request returns a request from the local state or the archive.
func (v Views) Request(id uint64) (r state.Request, err error) {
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

// Recent returns the unarchived requests in ID order. They include all open requests.
func (v Views) Recent() []state.Request { return readState(v.fsm, (*state.State).Requests) }

// Requests returns the requests in ID order, including the most recent archive pages.
func (v Views) Requests() []state.Request {
	var recent []state.Request
	var old state.Mark
	v.fsm.read(func(s *state.State) { recent, old = s.Requests(), s.Archived() })
	return requestsOf(v.fsm.pages.Latest(old, viewedPages), recent)
}

// requestsOf adds the requests of archive pages to all, and sorts the result by ID.
func requestsOf(pages []*state.Page, all []state.Request) []state.Request {
	for _, p := range pages {
		for _, r := range p.Requests {
			all = append(all, *r)
		}
	}
	slices.SortFunc(all, func(a, b state.Request) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Missing names the accounts that have yet to approve a request, or returns "".
func (v Views) Missing(id uint64) string {
	return readState(v.fsm, func(s *state.State) string { return s.Missing(id) })
}

// Approval is a row of foreshadow.approvals. Signed is the signed text, or "" for an unsigned approval.
type Approval struct {
	RequestID uint64
	state.Approval
	Signed string
}

// Approvals returns all approvals, including revoked ones.
func (v Views) Approvals() (out []Approval) {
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

// Keys returns the approvers' keys, including dropped ones.
func (v Views) Keys() []state.Key { return readState(v.fsm, (*state.State).Keys) }

// SignaturesRequired reports whether every approval must be signed.
func (v Views) SignaturesRequired() bool { return readState(v.fsm, (*state.State).SignaturesRequired) }

// KeyList lists the active keys in the form that a request to require signatures must contain.
func (v Views) KeyList() string { return readState(v.fsm, (*state.State).KeyList) }

// ToSign returns the line that a login signs to approve a request, and the type of the login's newest key. Both are
// empty if the login cannot sign.
func (v Views) ToSign(id uint64, login string) (line, keyType string) {
	v.fsm.read(func(s *state.State) { line, keyType = s.ToSign(id, login) })
	return line, keyType
}

// AccountView is a row of foreshadow.accounts.
type AccountView struct {
	state.Account
	Members int
}

// Accounts returns the two accounts, or none before Bootstrap.
func (v Views) Accounts() (out []AccountView) {
	v.fsm.read(func(s *state.State) {
		for _, a := range s.Accounts() {
			out = append(out, AccountView{Account: a, Members: s.MembersOf(a.Name)})
		}
	})
	return out
}

// Members returns all logins without their verifiers. Reader logins have no account.
func (v Views) Members() []state.Member {
	out := readState(v.fsm, (*state.State).Members)
	for i := range out {
		out[i].Verifier = ""
	}
	return out
}

// Member returns a login without its verifier, and whether it exists.
func (v Views) Member(login string) (m state.Member, ok bool) {
	v.fsm.read(func(s *state.State) { m, ok = s.Member(login) })
	m.Verifier = ""
	return m, ok
}

// Decider is like Member, but finds only account members that have a password.
func (v Views) Decider(login string) (m state.Member, ok bool) {
	v.fsm.read(func(s *state.State) { m, ok = s.Member(login) })
	ok = ok && m.Account != "" && m.Verifier != ""
	m.Verifier = ""
	return m, ok
}

// Audit returns the audit entries, including the most recent archive pages.
func (v Views) Audit() []state.AuditEntry {
	var recent []state.AuditEntry
	var old state.Mark
	v.fsm.read(func(s *state.State) { recent, old = s.Audit(0), s.Archived() })
	return append(entriesOf(v.fsm.pages.Latest(old, viewedPages)), recent...)
}

func entriesOf(pages []*state.Page) (log []state.AuditEntry) {
	for _, p := range pages {
		log = append(log, p.Entries...)
	}
	return log
}

// Model returns the replicated model of one of this agent's sources.
func (v Views) Model(source string) state.Model {
	return readState(v.fsm, func(s *state.State) state.Model { return s.Model(v.id, source) })
}

// TestGrants returns the reader logins that may test on this agent's instances.
func (v Views) TestGrants() []state.TestGrant {
	return readState(v.fsm, func(s *state.State) []state.TestGrant { return s.TestGrants(v.id) })
}

// MaskingRules returns the masking rules of a source, oldest first. primary is the source's system identifier.
func (v Views) MaskingRules(primary, source string) []state.MaskingRule {
	return readState(v.fsm, func(s *state.State) []state.MaskingRule { return s.MaskingRules(v.id, primary, source) })
}

// Instances returns the approved instances of all agents, including ended ones.
func (v Views) Instances() []state.Instance { return readState(v.fsm, (*state.State).Instances) }

// Policies returns the policies of all agents, ordered by agent and name.
func (v Views) Policies() []state.Policy { return readState(v.fsm, (*state.State).Policies) }

// Policy returns a policy of this agent.
func (v Views) Policy(name string) (state.Policy, bool) {
	for _, p := range v.Policies() {
		if p.Request.Target.Agent == v.id && p.Request.Target.Name == name {
			return p, true
		}
	}
	return state.Policy{}, false
}

// Versions returns the current versions of the objects that a request of this agent would depend on.
func (v Views) Versions(k state.Kind, t state.Target) map[string]uint64 {
	t.Agent = v.id
	return readState(v.fsm, func(s *state.State) map[string]uint64 { return s.Versions(k, t) })
}

// Frozen reports whether governance is frozen, and why.
func (v Views) Frozen() (reason string, frozen bool) {
	v.fsm.read(func(s *state.State) { reason, frozen = s.Frozen() })
	return reason, frozen
}

// ClusterID is the cluster's random id; "" before Bootstrap.
func (v Views) ClusterID() string { return readState(v.fsm, (*state.State).Cluster) }

// ID is this agent's id.
func (v Views) ID() string { return v.id }

// Watch returns a channel of request changes that is closed when ctx ends. After a restart it also delivers the changes
// replayed from the log.
func (v Views) Watch(ctx context.Context) <-chan state.Event { return v.fsm.watch(ctx) }
