package evidence

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"foreshadow/cluster/state"
)

// Ruled gives the numbers of the entries that tell whether a policy was in force for a request which it approved: from
// the one that put it in force to the beginning of the work. An outsider needs all of them to know that nobody had
// paused, altered or dropped it.
func Ruled(log []state.AuditEntry, policy, request uint64) (first, last uint64) {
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

// lets says whether an entry is the approval of a request by a policy.
func lets(policy uint64, r *state.Request, e *state.AuditEntry) bool {
	return e.Request == r.ID && isRun(policy, e) && strings.HasSuffix(e.Detail, " hash "+r.Hash)
}

func isRun(policy uint64, e *state.AuditEntry) bool {
	return e.Action == "APPROVE" && strings.HasPrefix(e.Detail, fmt.Sprintf("by request %d, run ", policy))
}

// checkPolicy wants a policy to allow a request, and to have been in force when the work on it began.
func checkPolicy(p, r *state.Request, log []state.AuditEntry) error {
	item := fmt.Sprintf("request %d", r.ID)
	if refusal := state.Covers(p, r); refusal != nil {
		return invalid(item, "%s", refusal.Message)
	}
	first, last := Ruled(log, p.ID, r.ID)
	from := slices.IndexFunc(log, func(e state.AuditEntry) bool { return e.Seq == first })
	if from < 0 || last < first {
		return invalid(item, "its policy was not in force")
	}
	allowed := false // by the last that was decided about the request
	for i, seq := from, first; seq <= last; i, seq = i+1, seq+1 {
		if i == len(log) || log[i].Seq != seq {
			return invalid(fmt.Sprintf("entry %d of the audit log", seq), "it is missing")
		}
		if log[i].Request == r.ID && seq < last {
			allowed = lets(p.ID, r, &log[i])
		}
	}
	if !allowed {
		return invalid(item, "its policy did not approve it")
	}
	if why := resting(p, log[from:from+int(last-first)+1]); why != "" {
		return invalid(item, "its policy could not approve it: %s", why)
	}
	return nil
}

// Why a policy approves nothing for a while.
const (
	paused = "it was paused"
	frozen = "governance was frozen"
)

// resting says why a policy approved nothing by the end of a part of the audit log, which begins as it came into force;
// "" if it did.
func resting(p *state.Request, log []state.AuditEntry) string {
	name := "policy " + p.Target.String()
	effects, rests, runs := effectsOn(p, name), map[string]bool{paused: log[0].Detail != name+" is in force"}, 0
	for i := range log[1:] {
		e := &log[i+1]
		switch {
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
				rests[effect.why] = effect.rests
			}
		}
	}
	ends, _ := strconv.ParseInt(p.Args[state.ArgEnds], 10, 64) // what is no number allows nothing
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

// effect is what a decision of both accounts does to a policy: it rests from then on, or no longer, for a reason.
type effect struct {
	why   string
	rests bool
}

// effectsOn gives the decisions that matter to a policy, by what the audit log says when they take effect. Its approval
// counts as long as those who gave it are members and their keys valid.
func effectsOn(p *state.Request, name string) map[string]effect {
	over := effect{"it had been altered or dropped", true}
	all := map[string]effect{name + " is in force": over, name + " is altered, and still paused": over,
		name + " is no longer in force": over, name + " goes on": {paused, false},
		"governance is no longer frozen": {frozen, false}}
	for _, a := range p.Standing() {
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
