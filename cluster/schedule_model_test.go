package cluster

import (
	"fmt"
	"strings"

	"github.com/anishathalye/porcupine"

	"foreshadow/cluster/state"
)

// The rules of decisions once more, written from the documentation and not from the code: small enough to be read at
// once. Nothing here is shared with package state but the names of phases.

// What the requests of a schedule are about. Instances a, b and c belong on agents 1, 2 and 3.
const (
	create   = "create"   // an instance, by its name
	drop     = "drop"     // it again
	unfreeze = "unfreeze" // governance
	dismiss  = "dismiss"  // amy, from her account
	enlist   = "enlist"   // her again
	allow    = "allow"    // a policy that creates the instance of its name, twice
	forbid   = "forbid"   // it again
	resume   = "resume"   // it, once it is paused
)

// ask is what a client asks the cluster, and told what it learns.
type ask struct {
	Do    string // propose, approve, trust, revoke, reject, withdraw, freeze, pause, claim, complete, fail, read
	By    string // a login, or the agent that claims and reports
	ID    uint64
	Fence uint64 // that the agent names
	Wrong bool   // the hash, or the fence, is not the request's
	hash  string // that the approver was shown

	Kind, Name string // of a proposal; what is paused
	Policy     uint64 // the request for it, when a policy approves
	Agent      string // that it is for
	Brief      bool   // it ends after half a minute
}

type told struct {
	Unknown bool   // no answer came: it may be done, now or later
	Refused string // SQLSTATE
	ID      uint64 // of a new request

	// What a read shows.
	Phase   state.Phase
	By      [2]string // whose approvals stand, by account
	Fence   uint64
	Policy  uint64
	Message string // for people
}

// topic is one request as the model has it.
type topic struct {
	kind, name, agent, proposer string
	brief                       bool
	phase                       state.Phase
	by                          [2]string
	policy                      uint64 // the request for the one that has approved it
	fence                       uint64 // 0 until somebody has read it
}

// permit is a policy that is in force.
type permit struct {
	request uint64 // that two people approved; 0 if there is none
	runs    int
	paused  bool
}

// most is how many requests a schedule has at most: with a fixed size, states can be compared and copied by themselves.
const most = 12

type world struct {
	n        int
	requests [most]topic
	frozen   bool
	amyLeft  bool
	exists   [3]bool // the instances a, b and c
	permits  [3]permit
}

// account gives the place of a login's account, -1 for one that decides nothing.
func (w *world) account(login string) int {
	switch {
	case login == "alice" || login == "amy" && !w.amyLeft:
		return 0
	case login == "bob":
		return 1
	}
	return -1
}

// end makes open requests stale that counted on something which has changed.
func (w *world) end(outdated func(topic) bool) {
	for i, r := range w.requests[:w.n] {
		if r.phase.Open() && outdated(r) {
			w.requests[i].phase = state.Stale
		}
	}
}

// step says whether an answer can be the right one, and what holds after it. Time passes unseen: a request that ends
// soon may be found ended, and an agent at work may be found lost.
func (w world) step(q ask, a told) (bool, world) {
	if q.Do == "read" {
		return w.read(q, a)
	}
	after := w
	allowed := after.apply(q)
	if !allowed {
		return a.Unknown || a.Refused != "", w
	}
	if a.Refused != "" { // rightly only if its time was over
		if q.ID == 0 || !w.requests[q.ID-1].brief || !w.requests[q.ID-1].phase.Open() {
			return false, w
		}
		w.requests[q.ID-1].phase = state.Expired
		return true, w
	}
	return a.Unknown || q.Do != "propose" || a.ID == uint64(after.n), after
}

func (w world) read(q ask, a told) (bool, world) {
	if q.ID == 0 || q.ID > uint64(w.n) {
		return a.Refused != "", w
	}
	r := &w.requests[q.ID-1]
	switch {
	case a.Refused != "":
		return false, w
	case a.Phase == state.Expired && r.brief && (r.phase.Open() || r.phase == state.Stale),
		a.Phase == state.Indeterminate && r.phase == state.Executing:
		r.phase = a.Phase
	}
	if r.fence == 0 && (r.phase == state.Executing || r.phase == state.Indeterminate || r.phase == state.Executed ||
		r.phase == state.Failed) {
		r.fence = a.Fence
	}
	return r.phase == a.Phase && r.by == a.By && r.fence == a.Fence && r.policy == a.Policy, w
}

// apply does what a client asks, if the rules allow it.
func (w *world) apply(q ask) bool {
	switch q.Do {
	case "propose":
		return w.propose(q)
	case "freeze":
		if w.account(q.By) < 0 {
			return false
		}
		w.frozen = true
		w.end(func(r topic) bool { return r.kind == unfreeze })
		return true

	case "pause":
		p := &w.permits[q.Name[0]-'a']
		if w.account(q.By) < 0 || p.request == 0 {
			return false
		}
		p.paused = true
		w.end(func(r topic) bool { return r.kind == resume && r.name == q.Name })
		w.distrust(q.Name)
		return true
	}
	if q.ID == 0 || q.ID > uint64(w.n) {
		return false
	}

	r := &w.requests[q.ID-1]
	seat := w.account(q.By)
	switch q.Do {
	case "reject":
		return seat >= 0 && r.to(state.Rejected)
	case "withdraw":
		return r.proposer == q.By && r.to(state.Withdrawn)
	case "revoke":
		if seat < 0 || r.by[seat] != q.By || !r.to(state.Pending) {
			return false
		}
		r.by[seat] = ""
		return true
	case "approve":
		return w.approve(r, q, seat)
	case "trust":
		return w.trust(r, q)
	case "claim":
		return w.claim(r, q)
	}
	return w.report(r, q)
}

// to ends an open request, or sends it back.
func (r *topic) to(p state.Phase) bool {
	if !r.phase.Open() {
		return false
	}
	r.phase = p
	if p == state.Pending {
		r.policy = 0
	}
	return true
}

func (w *world) propose(q ask) bool {
	if w.frozen != (q.Kind == unfreeze) || !w.sensible(q.Kind, q.Name) {
		return false
	}
	w.requests[w.n] = topic{kind: q.Kind, name: q.Name, agent: q.Agent, proposer: q.By, brief: q.Brief,
		phase: state.Pending}
	w.n++
	return true
}

// sensible says whether there is something to do for a request.
func (w *world) sensible(kind, name string) bool {
	switch kind {
	case create:
		return !w.exists[name[0]-'a']
	case drop:
		return w.exists[name[0]-'a']
	case dismiss:
		return !w.amyLeft
	case enlist:
		return w.amyLeft
	case allow:
		return w.permits[name[0]-'a'].request == 0
	case forbid:
		return w.permits[name[0]-'a'].request != 0
	case resume:
		return w.permits[name[0]-'a'].paused
	}
	return true
}

// approve lets one member of each account approve the hash of a request that is pending.
func (w *world) approve(r *topic, q ask, seat int) bool {
	if seat < 0 || r.phase != state.Pending || r.by[seat] != "" || q.Wrong || w.frozen && r.kind != unfreeze {
		return false
	}
	r.by[seat] = q.By
	if r.by[1-seat] == "" {
		return true
	}

	r.phase = state.Approved
	switch r.kind { // what the cluster does by itself is done at once
	case unfreeze:
		w.frozen, r.phase = false, state.Executed
		w.end(func(r topic) bool { return r.kind == unfreeze })
	case dismiss, enlist:
		w.amyLeft, r.phase = r.kind == dismiss, state.Executed
		w.end(func(topic) bool { return true })
	case allow, forbid:
		w.permits[r.name[0]-'a'] = permit{}
		r.phase = state.Executed
		if r.kind == allow {
			w.permits[r.name[0]-'a'].request = q.ID
		}
		w.end(func(o topic) bool { return o.name == r.name && o.aboutPolicy() })
		w.distrust(r.name)
	case resume:
		w.permits[r.name[0]-'a'].paused, r.phase = false, state.Executed
		w.end(func(o topic) bool { return o.name == r.name && o.kind == resume })
	}
	return true
}

func (r topic) aboutPolicy() bool { return r.kind == allow || r.kind == forbid || r.kind == resume }

// trust lets the agent itself approve an instance by a policy that two people have approved who are still members. It
// may build two, one after the other.
func (w *world) trust(r *topic, q ask) bool {
	if r.kind != create || r.phase != state.Pending || r.agent != q.By || q.Wrong || w.frozen {
		return false
	}
	p := &w.permits[r.name[0]-'a']
	if q.Policy == 0 || p.request != q.Policy || p.paused || p.runs == 2 ||
		w.amyLeft && w.requests[q.Policy-1].by[0] == "amy" {
		return false
	}
	for _, o := range w.requests[:w.n] {
		if o.policy != 0 && o.name == r.name && !o.phase.Final() {
			return false
		}
	}
	p.runs++
	r.phase, r.policy = state.Approved, q.Policy
	return true
}

// distrust returns unstarted requests that a policy approved to manual approval.
func (w *world) distrust(name string) {
	for i, r := range w.requests[:w.n] {
		if r.policy != 0 && r.name == name {
			w.requests[i].to(state.Pending)
		}
	}
}

// claim lets the agent begin that the request is for, unless another one is at work on the same thing.
func (w *world) claim(r *topic, q ask) bool {
	if r.phase != state.Approved || w.frozen || r.agent != q.By {
		return false
	}
	for _, o := range w.requests[:w.n] {
		if o.name == r.name && (o.phase == state.Executing || o.phase == state.Indeterminate) {
			return false
		}
	}
	r.phase = state.Executing
	return true
}

// report ends the work of the agent that holds the request. It may say the same twice.
func (w *world) report(r *topic, q ask) bool {
	end := state.Executed
	if q.Do == "fail" {
		end = state.Failed
	}
	switch {
	case r.agent != q.By || r.fence == 0 || r.fence != q.Fence || q.Wrong:
		return false
	case r.phase == end:
		return true
	case r.phase != state.Executing && r.phase != state.Indeterminate:
		return false
	}
	r.phase = end
	if end == state.Executed {
		w.exists[r.name[0]-'a'] = r.kind == create
		name := r.name
		w.end(func(o topic) bool { return o.name == name && !o.aboutPolicy() })
	}
	return true
}

// rules is the model for the checker.
var rules = porcupine.Model{
	Init:              func() any { return world{} },
	Step:              func(w, q, a any) (bool, any) { return w.(world).step(q.(ask), a.(told)) },
	DescribeOperation: func(q, a any) string { return q.(ask).String() + ": " + a.(told).String() },
	DescribeState:     func(w any) string { return fmt.Sprintf("%+v", w) },
}

func (q ask) String() string {
	s := q.By + " " + q.Do
	if q.ID != 0 {
		s += fmt.Sprintf(" request %d", q.ID)
	}
	if q.Policy != 0 {
		s += fmt.Sprintf(" by the policy of request %d", q.Policy)
	}
	if q.Do == "pause" {
		s += " the policy for " + q.Name
	}

	if q.Do == "propose" {
		s += strings.TrimRight(" "+q.Kind+" "+q.Name, " ") + " on " + q.Agent
	}
	if q.Brief {
		s += " for half a minute"
	}
	if q.Wrong {
		s += " with a wrong hash or fence"
	}
	if q.Fence != 0 {
		s += fmt.Sprintf(" under fence %d", q.Fence)
	}
	return s
}

func (a told) String() string {
	switch {
	case a.Unknown:
		return "no answer"
	case a.Refused != "":
		return "refused " + a.Refused + " " + a.Message
	case a.Phase != "":
		return fmt.Sprintf("%s, approved by %q, policy %d, fence %d %s", a.Phase, a.By, a.Policy, a.Fence, a.Message)
	case a.ID != 0:
		return fmt.Sprintf("request %d", a.ID)
	}
	return "done"
}
