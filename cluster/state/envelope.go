package state

import (
	"encoding/json"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// Arguments of CreatePolicy and AlterPolicy that the state machine reads. Numbers are decimal.
const (
	ArgEnds      = "ends"      // expiry of the standing approval, in Unix milliseconds
	ArgRuns      = "runs"      // maximum number of runs
	ArgInstances = "instances" // maximum number of concurrent instances
	ArgMaxSize   = "max_size"  // of an instance, in bytes
	ArgLifetime  = "lifetime"  // of an instance, in milliseconds
	ArgFidelity  = "fidelity"  // of an instance; "" defers to the statement
	ArgAction    = "action"    // kind of the approved statement, or ""
	ArgDo        = "do"        // the statement
)

// longestPolicy is 90 days, plus one for clock skew.
const longestPolicy Millis = 91 * day

// envelope holds the limits that both accounts approved with a policy. Runs within them need no further approval.
type envelope struct {
	ends              Millis
	runs, instances   int
	maxSize, lifetime int64
	fidelity, do      string
	action            Kind
}

// envelopeOf parses a policy's limits. Missing or invalid numbers become 0, which allows nothing.
func envelopeOf(r *Request) envelope {
	number := func(arg string) int64 {
		n, err := strconv.ParseInt(r.Args[arg], 10, 64)
		if err != nil {
			return 0
		}
		return n
	}
	return envelope{ends: Millis(number(ArgEnds)), runs: int(min(number(ArgRuns), math.MaxInt32)),
		instances: int(min(number(ArgInstances), math.MaxInt32)), maxSize: number(ArgMaxSize), lifetime: number(ArgLifetime),
		fidelity: r.Args[ArgFidelity], do: statement(r.Args[ArgDo]), action: Kind(r.Args[ArgAction])}
}

func statement(text string) string { return strings.Trim(text, "; \t\r\n") }

// invalidReason returns why the envelope is not valid at now, or "".
func (e envelope) invalidReason(now Millis) string {
	switch {
	case e.ends <= now:
		return "its end has passed"
	case e.ends > now+longestPolicy:
		return "its end is more than 90 days ahead"
	}
	return ""
}

// checkEnvelope rejects a policy whose standing approval would allow nothing, or too much.
func checkEnvelope(r *Request, now Millis) *Refusal {
	e := envelopeOf(r)
	no := func(why string) *Refusal {
		return refuse(codeInvalid, "predictive policy %q is refused: %s", r.Target.Name, why)
	}
	if why := e.invalidReason(now); why != "" {
		return no(why).hint("ALTER PREDICTIVE POLICY can move the end of a policy on.")
	}
	switch {
	case e.action == "":
		return nil
	case kinds[e.action].within == nil:
		return no("no policy may approve " + string(e.action)).hint("People decide on it each time.")
	case e.do == "" || e.runs < 1:
		return no("it would approve no run")
	case e.action == CreateInstance && (e.instances < 1 || e.maxSize < 1 || e.lifetime < 1):
		return no("it does not limit its instances").hint("It needs instances, max_size and ttl.")
	}
	return nil
}

// Covers returns nil if policy request p allows request r. It reads only hashed fields, so an external verifier can
// repeat the check.
func Covers(p, r *Request) *Refusal {
	e := envelopeOf(p)
	within := kinds[e.action].within
	switch {
	case p.Kind != CreatePolicy && p.Kind != AlterPolicy || within == nil:
		return exceedsPolicy(p, "it approves no statement at all")
	case r.Kind.Family() != e.action || statement(r.Statement) != e.do:
		return exceedsPolicy(p, "it approves another statement")
	case r.Target.Agent != p.Target.Agent || r.Target.SystemID != p.Target.SystemID || r.Target.Source != p.Target.Source:
		return exceedsPolicy(p, "it is for another database")
	}
	return within(e, p, r)
}

// exceedsPolicy returns the refusal for a request that exceeds a policy's limits.
func exceedsPolicy(p *Request, format string, args ...any) *Refusal {
	return refuse(codePrivilege, "predictive policy %q does not approve this: "+format,
		append([]any{p.Target.Name}, args...)...).
		hint("Both accounts can still approve the request, or alter the policy.")
}

// instancePlan is the part of the orchestrator's plan that a policy limits.
type instancePlan struct {
	TTLSeconds int64  `json:"ttl_seconds"`
	Role       string `json:"role"`
	Storage    struct {
		Max int64 `json:"max_bytes"`
	} `json:"storage_capacity"`
	Seed struct {
		Fidelity string `json:"fidelity"`
	} `json:"data_seed"`
	Masking struct {
		Mode string `json:"mode"`
	} `json:"masking"`
}

// unmasked matches the statement parameter that turns masking off.
var unmasked = regexp.MustCompile(`(?i)\bmasking\s*=?\s*'?off\b`)

// withinInstance compares an instance's plan with the envelope. Successors always need manual approval, because they
// hold all of the primary's data and can replace it.
func withinInstance(e envelope, p, r *Request) *Refusal {
	var plan instancePlan
	if json.Unmarshal([]byte(r.Plan), &plan) != nil {
		return exceedsPolicy(p, "its plan cannot be read")
	}

	masked := plan.Masking.Mode == "rules" || plan.Masking.Mode == "strict"
	switch {
	case plan.Role != "":
		return exceedsPolicy(p, "the instance would be a %s", plan.Role)
	case r.Kind == CreateSuccessor:
		return exceedsPolicy(p, "the instance would be a successor")
	case plan.Storage.Max < 1 || plan.Storage.Max > e.maxSize:
		return exceedsPolicy(p, "the instance may take %d bytes, and max_size is %d", plan.Storage.Max, e.maxSize)
	case plan.TTLSeconds < 1 || plan.TTLSeconds > e.lifetime/1000:
		return exceedsPolicy(p, "the instance would live %d seconds, and ttl is %d", plan.TTLSeconds, e.lifetime/1000)
	case e.fidelity != "" && plan.Seed.Fidelity != e.fidelity:
		return exceedsPolicy(p, "the instance would have fidelity %q, not %q", plan.Seed.Fidelity, e.fidelity)
	case !masked && !unmasked.MatchString(e.do):
		return exceedsPolicy(p, "the instance would not be masked, which its statement does not say")
	}

	return withinMasking(p, r.Plan)
}

// withinRefresh checks only the masking. A refresh keeps the approved limits of its instance, except for those that the
// approved statement sets.
func withinRefresh(_ envelope, p, r *Request) *Refusal { return withinMasking(p, r.Plan) }

func withinMasking(p *Request, plan string) *Refusal {
	if column := changedMasking(p, plan); column != "" {
		return exceedsPolicy(p, "the instance would not mask %s as it did when the policy was approved", column)
	}
	return nil
}

// withinSnapshot accepts any snapshot: it has no size or lifetime, and the approved statement names its tables.
func withinSnapshot(envelope, *Request, *Request) *Refusal { return nil }
