package state

import (
	"cmp"
	"maps"
	"slices"
)

// LimitLogins enables per-login limits on open requests and bytes written per day. They replace global limits, which
// one login could exhaust. The leader submits it once every agent supports it.
type LimitLogins struct{}

func (c *LimitLogins) apply(x *step) (uint64, *Refusal) {
	x.d.Limited = true
	return 0, nil
}

// Daily write allowances in bytes. Everything written stays on every agent's disk.
const (
	readerAllowance = 4 << 20
	memberAllowance = 64 << 20
	commandCost     = 1 << 10 // overhead per command: audit entries, hashes, approvals
	day             = 24 * 3600 * 1000
)

// Retention of operation IDs after LimitLogins.
const (
	opsKeptLimited = 3600 * 1000 // milliseconds
	maxOps         = 20_000
)

// spending is the used part of a login's allowance, which refills evenly over a day.
type spending struct {
	Bytes int64  `json:"bytes"`
	At    Millis `json:"at"`
}

func (d *data) allowance(login string) int64 {
	if m, ok := d.Members[login]; ok && m.Account != "" {
		return memberAllowance
	}
	return readerAllowance
}

func (d *data) spent(login string) int64 {
	s := d.Spent[login]
	return max(0, s.Bytes-d.allowance(login)*min(int64(d.Clock-s.At), day)/day)
}

// checkAllowance rejects a command that exceeds the login's remaining allowance.
func (x *step) checkAllowance(login string, text int) *Refusal {
	most := x.d.allowance(login)
	if !x.d.Limited || x.d.spent(login)+int64(text)+commandCost <= most {
		return nil
	}
	return refuse(codeLimit, "login %q has written as much as it may in a day, %d MB", login, most>>20).
		hint("The allowance comes back evenly over the day. Members of the accounts have a larger one.")
}

func (x *step) spend(login string, text int) {
	if !x.d.Limited {
		return
	}
	maps.DeleteFunc(x.d.Spent, func(other string, _ spending) bool { return x.d.spent(other) == 0 })
	if x.d.Spent == nil {
		x.d.Spent = map[string]spending{}
	}
	x.d.Spent[login] = spending{Bytes: x.d.spent(login) + int64(text) + commandCost, At: x.d.Clock}
}

// checkLoginLimits limits open requests per login, and for all reader logins together, so that a flood can neither
// overwhelm approvers nor block members. UNFREEZE is counted separately and exempt from a member's allowance. Policy
// runs, which need no approver, are not counted.
func (x *step) checkLoginLimits(c *Propose) *Refusal {
	reader := x.d.Members[c.By].Account == ""
	if !reader && c.Kind.IsRevocation() { // it is executed immediately
		return nil
	}

	own, readers := 0, 0
	for _, r := range x.d.Requests {
		if !r.Phase.Open() || r.Policy != 0 {
			continue
		}
		if r.Proposer == c.By && (r.Kind == Unfreeze) == (c.Kind == Unfreeze) {
			own++
		}
		if m, ok := x.d.Members[r.Proposer]; !ok || m.Account == "" {
			readers++
		}
	}
	switch {
	case own >= maxPerProposer && !x.isPolicyRun(c):
		return tooManyOpen(c.By, own)
	case reader && readers >= maxOpen && !x.isPolicyRun(c):
		return refuse(codeLimit, "reading logins have %d open requests, the most allowed", readers).
			hint("A member of an account can still propose it.")
	case !reader && c.Kind == Unfreeze && c.size() <= maxReason:
		return nil
	}
	return x.checkAllowance(c.By, c.size())
}

// Admit prechecks a potentially large command, so that a refused one is not written to every agent's log. The caller
// must have applied all committed entries. Apply repeats the checks.
func (s *State) Admit(e Envelope) *Refusal {
	if _, known := s.d.Ops[e.Op]; known || s.d.Cluster == "" {
		return nil
	}
	text := 0
	switch c := e.Command.(type) {
	case *Propose:
		_, refusal := c.check(&step{d: &s.d})
		return refusal
	case *ProposePerson:
		_, refusal := c.check(&step{d: &s.d})
		return refusal
	case *RecordCopy:
		return c.check(&step{d: &s.d})
	case *Approve:
		text = len(c.Hash)
	case *Vouch:
		text = len(c.Hash) + len(c.Verifier)
	case *SignedVouch:
		text = len(c.Hash) + len(c.Verifier) + len(c.Signature)
	case *SignedApprove:
		text = len(c.Hash) + len(c.Signature)
	case *Attest:
		text = len(c.Manifest) + len(c.Key)
	case *Reject:
		text = len(c.Reason)
	case *Stop:
		text = len(c.Reason)
	case *Freeze:
		text = len(c.Reason)
	case *PausePolicy:
		text = len(c.Reason) + len(c.Name) + len(c.Agent)
	case *ApproveByPolicy:
		text = len(c.Hash)
	default:
	}

	if text > 4*maxReason {
		return refuse(codeProgramLimit, "the text of a decision has %d bytes, more than %d", text, 4*maxReason)
	}
	return nil
}

// recentOp is an entry in the time-ordered list used to expire operation IDs.
type recentOp struct {
	at Millis
	id string
}

func (d *data) remember(id string, out Outcome) {
	d.Ops[id] = op{At: d.Clock, Outcome: out}
	d.recent = append(d.recent, recentOp{d.Clock, id})
}

// orderOps rebuilds d.recent after a restore.
func (d *data) orderOps() {
	for id, o := range d.Ops {
		d.recent = append(d.recent, recentOp{o.At, id})
	}
	slices.SortFunc(d.recent, func(a, b recentOp) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.id, b.id)) })
}

// forgetOps drops expired operation IDs. IDs with the same timestamp expire together, because snapshots do not preserve
// their order.
func (d *data) forgetOps() {
	last := d.Clock - opsKept - 1
	if d.Limited {
		last = d.Clock - opsKeptLimited - 1
		if n := len(d.recent); n > maxOps {
			last = max(last, d.recent[n-maxOps-1].at)
		}
	}
	for len(d.recent) > 0 && d.recent[0].at <= last {
		delete(d.Ops, d.recent[0].id)
		d.recent = d.recent[1:]
	}
}
