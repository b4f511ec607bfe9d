package state

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"pgregory.net/rapid"
)

// watched is what the observer of a world remembers of a policy.
type watched struct {
	made   uint64 // the request that was executed last
	paused bool
	runs   int
}

// watch concludes from a command and from what was executed which policies are in force.
func (w *world) watch(c Command, res Result) {
	if p, ok := c.(*PausePolicy); ok && res.Refusal == nil && !res.Duplicate {
		w.policies[p.Agent+p.Name].paused = true
	}
	for _, id := range res.Changed {
		r := w.before[id]
		name := r.Target.Agent + r.Target.Name
		if r.Phase != Executed || r.Fence != w.index { // by this very command
			continue
		}
		switch r.Kind {
		case CreatePolicy:
			w.policies[name] = &watched{made: id}
		case AlterPolicy:
			w.policies[name].made, w.policies[name].runs = id, 0
		case DropPolicy:
			delete(w.policies, name)
		case ResumePolicy:
			w.policies[name].paused = false
		default:
		}
	}
}

// addPolicy has a policy approved.
func (w *world) addPolicy(t *rapid.T) {
	w.do(t, &Propose{By: "amy", Kind: CreatePolicy, Target: Target{Agent: "x", Source: "s", Name: "p1"},
		Args: w.drawEnvelope(t), Nonce: fmt.Sprintf("%032d", w.index)}, "")
	for _, by := range []string{"alice", "bob"} {
		key := by
		if !w.signed {
			key = ""
		}
		w.do(t, w.approval(by, uint64(len(w.before)), key), "")
	}
	if len(w.policies) != 1 {
		t.Fatal("there is no policy")
	}
}

func (w *world) drawEnvelope(t *rapid.T) map[string]string {
	return envelopeArgs(w.s.Clock(), map[string]string{
		ArgRuns:      fmt.Sprint(rapid.IntRange(1, 5).Draw(t, "runs")),
		ArgInstances: fmt.Sprint(rapid.IntRange(1, 2).Draw(t, "instances")),
		ArgEnds:      fmt.Sprint(w.s.Clock() + Millis(rapid.SampledFrom([]int{50_000, 800_000_000}).Draw(t, "ends"))),
	})
}

// drawFiring draws a policy's proposal, or occasionally a command that stops the policy.
func (w *world) drawFiring(t *rapid.T) Command {
	r := w.before[w.policies[rapid.SampledFrom(sortedKeys(w.policies)).Draw(t, "firing")].made]
	by := rapid.SampledFrom(worldLogins).Draw(t, "by")
	about := slices.ContainsFunc(w.s.Requests(), func(r Request) bool { return r.Phase == Approved && r.Policy != 0 })
	if about && rapid.Bool().Draw(t, "pause in time") || rapid.IntRange(0, 9).Draw(t, "pause") == 0 {
		return &PausePolicy{By: by, Agent: r.Target.Agent, Name: r.Target.Name}
	}
	return &Propose{By: by, Kind: CreateInstance, Statement: doBuild, Plan: drawPlan(t), Nonce: fmt.Sprintf("%032d", w.index),
		Target: Target{Agent: r.Target.Agent, Source: "s", Name: rapid.SampledFrom([]string{"n1", "n2", "n3"}).Draw(t, "name")}}
}

// drawPlan makes the plan of an instance, mostly within what policies allow.
func drawPlan(t *rapid.T) string {
	return builtPlan(rapid.SampledFrom([]map[string]string{
		nil, nil, nil, nil, {"size": "1000000001"}, {"ttl": "3601"}, {"masking": "off"}, {"role": "successor"},
	}).Draw(t, "plan"))
}

// drawRun has a policy approve a request, often one that may; nil if there is none, or people are to decide.
func (w *world) drawRun(t *rapid.T, r Request) Command {
	if len(w.policies) == 0 || r.Kind != CreateInstance || rapid.IntRange(0, 2).Draw(t, "by people") == 0 {
		return nil
	}
	name := rapid.SampledFrom(sortedKeys(w.policies)).Draw(t, "by policy")
	return &ApproveByPolicy{Agent: r.Target.Agent, ID: r.ID, Hash: r.Hash, Policy: w.policies[name].made}
}

// checkRun demands that a policy's run is within what two people had approved and, when it is approved and when it
// begins, that the policy is in force.
func (w *world) checkRun(t *rapid.T, old, r Request) {
	made := w.before[r.Policy]
	if old.Policy != 0 && old.Policy != r.Policy || made.Phase != Executed ||
		made.Kind != CreatePolicy && made.Kind != AlterPolicy {
		t.Fatalf("request %d is %s by request %d", r.ID, r.Phase, r.Policy)
	}
	checkQuorum(t, made)
	var plan struct {
		Role string
		TTL  int `json:"ttl_seconds"`
		Size struct {
			Max int `json:"max_bytes"`
		} `json:"storage_capacity"`
		Masking struct{ Mode string }
	}
	if err := json.Unmarshal([]byte(r.Plan), &plan); err != nil || r.Kind != CreateInstance || r.Statement != doBuild ||
		plan.Role != "" || plan.TTL > 3600 || plan.Size.Max > 1_000_000_000 || plan.Masking.Mode != "rules" {
		t.Fatalf("a policy approved request %d: %s %s, %v", r.ID, r.Statement, r.Plan, err)
	}

	p := w.policies[made.Target.Agent+made.Target.Name]
	if old.Policy == 0 {
		p.runs++
	}
	if old.Policy == 0 || r.Fence == w.index { // later it does not matter what becomes of the policy
		w.checkForce(t, made, p)
	}
}

// checkForce demands of a policy that it is in force, that its approvals would count if they were given now, and that
// it has not done too much.
func (w *world) checkForce(t *rapid.T, made Request, p *watched) {
	limit := func(arg string) int {
		n, err := strconv.Atoi(made.Args[arg])
		if err != nil {
			t.Fatal(err)
		}
		return n
	}

	instances := 0
	same := func(r Request) bool {
		by := w.before[r.Policy].Target
		return r.Policy != 0 && by.Agent == made.Target.Agent && by.Name == made.Target.Name
	}
	for _, r := range w.s.Requests() {
		if !r.Phase.Final() && same(r) {
			instances++
		}
	}

	for _, in := range w.s.Instances() {
		if in.Exists && same(w.before[in.Request]) {
			instances++
		}
	}
	if p == nil || p.made != made.ID || p.paused || p.runs > limit(ArgRuns) || instances > limit(ArgInstances) ||
		int(w.s.Clock()) >= limit(ArgEnds) {
		t.Fatalf("the policy of request %d approved a run at %d, with %d instances: %+v", made.ID, w.s.Clock(), instances, p)
	}

	for _, a := range made.ActiveApprovals() {
		if m, ok := w.s.Member(a.Login); !ok || m.Account != a.Account || m.Person != a.Person {
			t.Fatalf("the policy of request %d approved a run, and %s has left", made.ID, a.Login)
		}
	}
	w.checkSigned(t, made)
}
