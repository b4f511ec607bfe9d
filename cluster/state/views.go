package state

import (
	"maps"
	"slices"
	"strings"
)

// Index is the log index of the last command applied.
func (s *State) Index() uint64 { return s.d.Index }

// Clock is the replicated time.
func (s *State) Clock() Millis { return s.d.Clock }

// Cluster returns the cluster's ID, or "" before Bootstrap.
func (s *State) Cluster() string { return s.d.Cluster }

// Frozen reports whether governance is frozen, and why.
func (s *State) Frozen() (reason string, frozen bool) { return s.d.FreezeReason, s.d.Frozen }

// Request returns an unarchived request; see InArchive.
func (s *State) Request(id uint64) (Request, *Refusal) {
	r, refusal := (&step{d: &s.d}).request(id)
	if refusal != nil {
		return Request{}, refusal
	}
	return r.clone(), nil
}

// InArchive reports whether a request has been archived.
func (s *State) InArchive(id uint64) bool {
	return id > 0 && id <= s.d.proposed() && s.d.find(id) == nil
}

// Requests returns the unarchived requests in ID order.
func (s *State) Requests() []Request {
	out := make([]Request, 0, len(s.d.Requests))
	for _, r := range s.d.Requests {
		out = append(out, r.clone())
	}
	return out
}

// Work returns an agent's approved requests, and its claimed requests that have no result yet.
func (s *State) Work(agent string) []Request {
	var out []Request
	for _, r := range s.d.Requests {
		if r.Target.Agent == agent && !r.Kind.Internal() && (r.Phase.Claimed() || r.Phase == Approved && !s.d.Frozen) {
			out = append(out, r.clone())
		}
	}
	return out
}

// Missing names the accounts that have yet to approve a request, or returns "".
func (s *State) Missing(id uint64) string {
	r := s.d.find(id)
	if r == nil || r.Phase != Pending {
		return ""
	}
	var missing []string
	for _, a := range s.d.Accounts {
		if !slices.ContainsFunc(r.ActiveApprovals(), func(p Approval) bool { return p.Account == a.Name }) {
			missing = append(missing, a.Name)
		}
	}
	return strings.Join(missing, ", ")
}

// Accounts returns the two accounts, sorted by name.
func (s *State) Accounts() []Account { return slices.Clone(s.d.Accounts) }

// MembersOf counts the members of an account.
func (s *State) MembersOf(account string) int { return s.d.membersOf(account) }

// Members returns all logins, sorted by name. The caller must not expose their verifiers.
func (s *State) Members() []Member { return values(s.d.Members) }

// Member returns one login.
func (s *State) Member(login string) (Member, bool) {
	if m, ok := s.d.Members[login]; ok {
		return *m, true
	}
	return Member{}, false
}

// Audit returns the unarchived entries after a sequence number.
func (s *State) Audit(after uint64) []AuditEntry {
	after -= min(after, s.d.archived().Entries)
	return append([]AuditEntry(nil), s.d.Audit[min(after, uint64(len(s.d.Audit))):]...)
}

// Model returns the replicated model of a source, or an uninitialized model if there is none.
func (s *State) Model(agent, source string) Model {
	m := s.d.modelOrDefault(Target{Agent: agent, Source: source})
	m.Params = maps.Clone(m.Params)
	return m
}

// Instances returns all instances, including ended ones.
func (s *State) Instances() []Instance { return values(s.d.Instances) }

// values returns copies of a map's values in key order.
func values[V any](m map[string]*V) (out []V) {
	for _, k := range sortedKeys(m) {
		out = append(out, *m[k])
	}
	return out
}

// Versions returns the base versions that a new request's plan would depend on. Of the internal kinds, only those that
// name a policy have a plan that can become outdated.
func (s *State) Versions(k Kind, t Target) map[string]uint64 {
	if k.Internal() && t.Name == "" {
		return nil
	}
	return s.d.versions(k, t)
}

func (d *data) versions(k Kind, t Target) map[string]uint64 {
	versions := map[string]uint64{}
	for _, key := range kinds[k].base {
		versions[key(t)] = d.Versions[key(t)]
	}
	return versions
}

// Active reports whether instances of a source may be created.
func (m Model) Active(required bool) bool {
	return m.Activation == active || (m.Activation == "" && !required)
}

// Due reports whether a request or lease expires by now, so that the leader must commit a Tick.
func (s *State) Due(now Millis) bool {
	return slices.ContainsFunc(s.d.Requests, func(r *Request) bool {
		return r.Phase.Open() && now >= r.ExpiresAt || r.Phase == Executing && now >= r.Lease
	})
}
