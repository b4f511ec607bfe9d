package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// Millis is a Unix time in milliseconds. An integer encodes identically on every replica.
type Millis int64

// Time converts m to a UTC time. Zero becomes the zero time.
func (m Millis) Time() time.Time {
	if m == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(m)).UTC()
}

// Duration interprets m as a duration.
func (m Millis) Duration() time.Duration { return time.Duration(m) * time.Millisecond }

// At converts a time to Millis.
func At(t time.Time) Millis { return Millis(t.UnixMilli()) }

// Phase is the status of a request.
type Phase string

// The last six phases are final. An Indeterminate request is resolved by its agent, with the same fence, or by both
// accounts.
const (
	Pending       Phase = "PENDING"
	Approved      Phase = "APPROVED"
	Executing     Phase = "EXECUTING"
	Indeterminate Phase = "INDETERMINATE"
	Executed      Phase = "EXECUTED"
	Failed        Phase = "FAILED"
	Rejected      Phase = "REJECTED"
	Withdrawn     Phase = "WITHDRAWN"
	Expired       Phase = "EXPIRED"
	Stale         Phase = "STALE"
)

// Final reports whether the request has ended.
func (p Phase) Final() bool {
	return slices.Contains([]Phase{Executed, Failed, Rejected, Withdrawn, Expired, Stale}, p)
}

// Claimed reports whether an agent has claimed the request and has not reported a result.
func (p Phase) Claimed() bool { return p == Executing || p == Indeterminate }

// Open reports whether the request is waiting for approval or for its claim.
func (p Phase) Open() bool { return p == Pending || p == Approved }

// Target names what a request acts on. Agent is the only agent that may claim it; SystemID is the primary's system
// identifier.
type Target struct {
	Agent    string `json:"agent,omitempty"`
	SystemID string `json:"system_id,omitempty"`
	Source   string `json:"source,omitempty"`
	Name     string `json:"name,omitempty"` // of a predictive instance
}

// String returns the instance or source name, followed by @agent.
func (t Target) String() string {
	what := cmp.Or(t.Name, t.Source)
	if what == "" || t.Agent == "" {
		return what + t.Agent
	}
	return what + "@" + t.Agent
}

// Approval is one approval, which is kept even if revoked. Index is its log index.
type Approval struct {
	Account string `json:"account"`
	Login   string `json:"login"`
	Person  string `json:"person"`
	Hash    string `json:"hash"`
	At      Millis `json:"at"`
	Index   uint64 `json:"index"`
	Revoked bool   `json:"revoked,omitempty"`

	Key       string `json:"key,omitempty"`       // fingerprint of the signing key
	Signature string `json:"signature,omitempty"` // in ssh-keygen's format
}

// Request is a governed request. The fields covered by Hash are immutable.
type Request struct {
	ID         uint64            `json:"id"`
	Kind       Kind              `json:"kind"`
	Target     Target            `json:"target"`
	Statement  string            `json:"statement"`
	Args       map[string]string `json:"args,omitempty"`
	Plan       string            `json:"plan"` // JSON text, exactly as it was hashed
	Base       map[string]uint64 `json:"base,omitempty"`
	Proposer   string            `json:"proposer"`
	ProposedAt Millis            `json:"proposed_at"`
	ExpiresAt  Millis            `json:"expires_at"`
	Nonce      string            `json:"nonce"`
	Hash       string            `json:"hash"` // lower-case hex

	Phase     Phase      `json:"phase"`
	Approvals []Approval `json:"approvals,omitempty"`
	Fence     uint64     `json:"fence,omitempty"` // log index of the claim
	Lease     Millis     `json:"lease,omitempty"` // when the claim's lease expires
	Changes   uint64     `json:"changes"`         // number of changes, each with an audit entry
	ChangedAt Millis     `json:"changed_at"`
	Message   string     `json:"message,omitempty"` // the receipt, or why the request ended
	Stopped   string     `json:"stopped,omitempty"` // who stopped the build, and why

	Policy uint64 `json:"policy,omitempty"` // the request of the approving policy, if any

	Code string `json:"code,omitempty"` // verifier of the initial password
	Half string `json:"-"`              // the approver's half of that password, shown once
}

// Event holds a request after a change. Missed means that earlier events were dropped because the watcher was too slow;
// the watcher should reread the state.
type Event struct {
	Request Request
	Missed  bool
}

// Title returns the name of the SQL statement that the request represents.
func (r *Request) Title() string {
	title, _, _ := strings.Cut(string(r.Interpreted().Kind), " (")
	return title
}

// ActiveApprovals returns the approvals that are not revoked.
func (r *Request) ActiveApprovals() []Approval {
	return slices.DeleteFunc(slices.Clone(r.Approvals), func(a Approval) bool { return a.Revoked })
}

// clone returns a deep copy, so that readers share no memory with the state machine.
func (r *Request) clone() Request {
	c := *r
	c.Approvals = slices.Clone(r.Approvals)
	c.Args = maps.Clone(r.Args)
	c.Base = maps.Clone(r.Base)
	return c
}

// sortedKeys makes iteration over a map deterministic.
func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
