package evidence

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"foreshadow/cluster/state"
)

// PolicyEntryRange returns the range of audit entries from a policy's activation to the claim of a request that it approved. A
// verifier needs all of them to know that the policy was not paused, altered or dropped in between.
func PolicyEntryRange(log []state.AuditEntry, policy, request uint64) (first, last uint64) {
	for i := range log {
		switch e := &log[i]; {
		case e.Request == policy && e.Action == "EXECUTE":
			first = e.Seq
		case e.Request == request && e.Action == "CLAIM":
			last = e.Seq
		}
	}
	return first, last
}

// isPolicyApproval reports whether an entry records a policy's approval of a request.
func isPolicyApproval(policy uint64, r *state.Request, e *state.AuditEntry) bool {
	return e.Request == r.ID && isRun(policy, e) && strings.HasSuffix(e.Detail, " hash "+r.Hash)
}

func isRun(policy uint64, e *state.AuditEntry) bool {
	return e.Action == "APPROVE" && strings.HasPrefix(e.Detail, fmt.Sprintf("by request %d, run ", policy))
}

// followTransfer returns a policy's request with its new agent if the entry transfers it, and otherwise p.
func followTransfer(p *state.Request, e *state.AuditEntry) *state.Request {
	if e.Request != p.ID || e.Action != state.TransferAction {
		return p
	}
	moved := *p
	moved.Target.Agent = e.Detail[strings.LastIndex(e.Detail, "@")+1:]
	return &moved
}

// checkPolicy verifies that a policy covers a request and was in force when the request was claimed.
func checkPolicy(p, r *state.Request, log []state.AuditEntry) error {
	item := fmt.Sprintf("request %d", r.ID)
	first, last := PolicyEntryRange(log, p.ID, r.ID)
	current := p
	for i := range log {
		if log[i].Seq < last {
			current = followTransfer(current, &log[i])
		}
	}
	if refusal := state.Covers(current, r); refusal != nil {
		return invalid(item, "%s", refusal.Message)
	}

	from := slices.IndexFunc(log, func(e state.AuditEntry) bool { return e.Seq == first })
	if from < 0 || last < first {
		return invalid(item, "its policy was not in force")
	}
	allowed := false // according to the request's latest entry
	for i, seq := from, first; seq <= last; i, seq = i+1, seq+1 {
		if i == len(log) || log[i].Seq != seq {
			return invalid(fmt.Sprintf("entry %d of the audit log", seq), "it is missing")
		}
		if log[i].Request == r.ID && seq < last {
			allowed = isPolicyApproval(p.ID, r, &log[i])
		}
	}
	if !allowed {
		return invalid(item, "its policy did not approve it")
	}
	if why := inactiveReason(p, log[from:from+int(last-first)+1]); why != "" {
		return invalid(item, "its policy could not approve it: %s", why)
	}
	return nil
}

// Reasons why a policy is temporarily inactive.
const (
	paused = "it was paused"
	frozen = "governance was frozen"
)

// inactiveReason returns why a policy was inactive at the end of log, or "" if it was active. log must start at the policy's
// activation.
func inactiveReason(p *state.Request, log []state.AuditEntry) string {
	name := "policy " + p.Target.String()
	effects, rests, runs := effectsOn(p, name), map[string]bool{paused: log[0].Detail != name+" is in force"}, 0
	for i := range log[1:] {
		e := &log[i+1]
		switch {
		case e.Action == state.TransferAction:
			p = followTransfer(p, e)
			name = "policy " + p.Target.String()
			effects = effectsOn(p, name)
		case isRun(p.ID, e):
			runs++
		case e.Action == "PAUSE POLICY" && strings.HasPrefix(e.Detail, name+" by account "):
			rests[paused] = true
		case e.Action == "FREEZE":
			rests[frozen] = true
		case e.Action == "RECOVER":
			rests[paused], rests[frozen] = true, true
		case e.Action == "EXECUTE" && e.Actor == "cluster":
			if effect, ok := effects[e.Detail]; ok {
				rests[effect.why] = effect.inactive
			}
		}
	}

	ends, _ := strconv.ParseInt(p.Args[state.ArgEnds], 10, 64) // an invalid number allows nothing
	most, _ := strconv.Atoi(p.Args[state.ArgRuns])
	rests["its end had passed"] = int64(log[len(log)-1].At) >= ends
	rests["its runs were used up"] = runs > most
	for _, why := range slices.Sorted(maps.Keys(rests)) {
		if rests[why] {
			return why
		}
	}
	return ""
}

// effect is the result of a decision on a policy: it sets or clears one reason for being inactive.
type effect struct {
	why      string
	inactive bool
}

// effectsOn maps the audit details of decisions to their effects on a policy. A policy's approval is valid only while
// its approvers are members and their keys are valid.
func effectsOn(p *state.Request, name string) map[string]effect {
	over := effect{"it had been altered or dropped", true}
	all := map[string]effect{name + " is in force": over, name + " is altered, and still paused": over,
		name + " is no longer in force": over, name + " goes on": {paused, false},
		"governance is no longer frozen": {frozen, false}}
	for _, a := range p.ActiveApprovals() {
		left := a.Login + ", who approved it, had left"
		all["login "+a.Login+" is no longer a member of account "+a.Account] = effect{left, true}
		for _, who := range []string{a.Login, a.Login + " of " + a.Person} {
			all["login "+who+" is a member of account "+a.Account] = effect{left, false}
		}
		if a.Signature == "" {
			const unsigned = "its approval was not signed"
			all["approvals must be signed"], all["approvals need not be signed"] = effect{unsigned, true}, effect{unsigned, false}
			continue
		}
		lost, key := "the key of "+a.Login+", who approved it, was no longer valid", "key "+a.Key+" of "+a.Login
		all[key+" is no longer valid"], all[key+" is registered"] = effect{lost, true}, effect{lost, false}
	}
	return all
}
