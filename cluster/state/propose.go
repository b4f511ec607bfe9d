package state

import (
	"cmp"
	"encoding/json"
	"maps"
	"unicode/utf8"
)

// Propose opens a request. Any login may propose; proposing counts as an approval only for a revocation.
type Propose struct {
	By        string            `json:"by"`
	Kind      Kind              `json:"kind"`
	Target    Target            `json:"target"`
	Statement string            `json:"statement"`
	Args      map[string]string `json:"args,omitempty"`
	Plan      string            `json:"plan"` // JSON text
	Base      map[string]uint64 `json:"base,omitempty"`
	TTL       Millis            `json:"ttl,omitempty"` // 0: one day
	Nonce     string            `json:"nonce"`         // 128 random bits in hex, from the proposing node
}

func (c *Propose) apply(x *step) (uint64, *Refusal) {
	r, refusal := c.check(x)
	if refusal != nil {
		return 0, refusal
	}
	r.Hash = HashOf(r, x.d.Cluster)
	x.spend(c.By, c.size())
	x.d.Requests = append(x.d.Requests, r)
	x.touch(r, c.By, "PROPOSE", r.describe()+" hash "+r.Hash)

	if r.Kind.IsRevocation() {
		if m, refusal := x.decider(c.By, "revoke privileges"); refusal == nil {
			x.executeRevocation(r, m)
		}
	}
	return r.ID, nil
}

// check validates the proposal and builds the request without changing the state.
func (c *Propose) check(x *step) (*Request, *Refusal) {
	if _, refusal := x.member(c.By); refusal != nil {
		return nil, refusal
	}
	rule := kinds[c.Kind]
	if x.d.Frozen && c.Kind != Unfreeze && !rule.revocation {
		return nil, x.frozen()
	}
	if refusal := c.checkForm(rule); refusal != nil {
		return nil, refusal
	}

	limits := x.checkLimits
	if x.d.Limited {
		limits = x.checkLoginLimits
	}
	if refusal := limits(c); refusal != nil {
		return nil, refusal
	}

	r := c.request(x)
	if refusal := rule.check(x.d, r); refusal != nil {
		return nil, refusal
	}
	return r, x.pinBase(r, c.Base)
}

func (c *Propose) size() int { return textSize(c.Statement, c.Plan, c.Args) }

func textSize(statement, plan string, args map[string]string) int {
	n := len(statement) + len(plan)
	for k, v := range args {
		n += len(k) + len(v)
	}
	return n
}

// describe summarizes a request in one line for the audit log. The text is hashed, so it never changes for a kind.
func (r *Request) describe() string {
	switch rule := kinds[r.Kind]; {
	case rule.describe != nil:
		return rule.describe(r)
	case rule.internal:
		return describeWithArgs(r)
	}
	return describeTarget(r)
}

func describeTarget(r *Request) string {
	if t := r.Target.String(); t != "" {
		return string(r.Kind) + " " + t
	}
	return string(r.Kind)
}

func describeWithArgs(r *Request) string {
	s := describeTarget(r)
	for _, k := range sortedKeys(r.Args) {
		s += " " + k + "=" + truncate(r.Args[k])
	}
	return s
}

func (c *Propose) request(x *step) *Request {
	ttl := cmp.Or(c.TTL, defaultTTL)
	return &Request{
		ID: x.d.proposed() + 1, Kind: c.Kind, Target: c.Target, Statement: c.Statement, Args: maps.Clone(c.Args),
		Plan: c.Plan, Proposer: c.By, ProposedAt: x.d.Clock, ExpiresAt: x.d.Clock + ttl, Nonce: c.Nonce, Phase: Pending,
	}
}

// checkForm rejects proposals that could not be hashed, displayed or claimed.
func (c *Propose) checkForm(rule kindRule) *Refusal {
	size := c.size()
	valid := utf8.ValidString(c.Statement) && utf8.ValidString(c.Plan)
	for k, v := range c.Args {
		valid = valid && utf8.ValidString(k) && utf8.ValidString(v)
	}
	switch {
	case size > maxText:
		return refuse(codeProgramLimit, "the request has %d bytes, more than %d", size, maxText)
	case !valid:
		return refuse(codeInvalid, "the request is not valid UTF-8")
	case c.Plan != "" && !json.Valid([]byte(c.Plan)):
		return refuse(codeInvalid, "the plan is not JSON")
	case len(c.Nonce) < 32:
		return refuse(codeInvalid, "the request has no nonce")
	case c.TTL != 0 && (c.TTL < minTTL || c.TTL > maxTTL):
		return refuse(codeInvalid, "a request must expire after 1 second to 30 days")
	case !rule.internal && c.Target.Agent == "":
		return refuse(codeInvalid, "the request names no agent")
	}
	return nil
}

// checkLimits enforces the limits on open requests that apply before LimitLogins.
func (x *step) checkLimits(c *Propose) *Refusal {
	open, own := 0, 0
	for _, r := range x.d.Requests {
		if r.Phase.Open() && r.Policy == 0 {
			open++
			if r.Proposer == c.By {
				own++
			}
		}
	}
	switch {
	case own < maxPerProposer && open < maxOpen || x.isPolicyRun(c):
		return nil
	case own >= maxPerProposer:
		return tooManyOpen(c.By, own)
	}
	return refuse(codeLimit, "there are %d open requests, the most allowed", open).
		hint("Decide or withdraw some of them first.")
}

func tooManyOpen(login string, open int) *Refusal {
	return refuse(codeLimit, "login %q has %d open requests, the most allowed", login, open).
		hint("Withdraw one with WITHDRAW REQUEST.")
}

// pinBase records the versions that the request depends on: those of its kind, both accounts' epochs, and those given
// with the plan.
func (x *step) pinBase(r *Request, given map[string]uint64) *Refusal {
	r.Base = x.d.versions(r.Kind, r.Target)
	if object := kinds[r.Kind].object; object != nil {
		r.Base[object(r)] = x.d.Versions[object(r)]
	}
	for _, a := range x.d.Accounts {
		r.Base[accountKey(a.Name)] = x.d.Versions[accountKey(a.Name)]
	}
	for _, key := range sortedKeys(given) {
		if given[key] != x.d.Versions[key] {
			return refuse(codeNotInState, "%s has changed since the plan was made", describeBase(key)).hint("Propose it again.")
		}
		r.Base[key] = given[key]
	}
	return nil
}

func (x *step) frozen() *Refusal {
	return refuse(codeNotInState, "governance is frozen: %s", x.d.FreezeReason).
		hint("UNFREEZE lifts it when both accounts approve.")
}
