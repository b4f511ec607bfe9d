package state

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Before version 6, masking rules, test grants and the drop of a former primary were requests for models whose sources
// do not exist, and release tests and successors were CreateInstance requests. Such requests are still applied and
// hashed as they were written. This file interprets them.

// Arguments of such requests.
const (
	legacyMasking = "masking" // the rule's statement, legacyRuleSet, or "" to remove the rule
	legacySource  = "source"  // the database
	legacyPrimary = "primary" // its system identifier; the oldest requests have it only in their target
	legacyTested  = "instance"
	legacyFormer  = "former_primary"
)

const (
	legacyMaskingPrefix = "masking of "
	legacyRuleSet       = `"upgrade this agent to read the masking rules"` // only ArgRules has the rules
)

// Interpreted returns a request with the kind and target that it would have today. The result is for display and
// dispatch, and may not match the request's hash.
func (r *Request) Interpreted() *Request {
	current := *r
	if r.Kind == CreateInstance {
		current.Kind = legacyBuildKind(r.Plan)
	}
	if r.Kind != InitializeModel && r.Kind != AlterModel {
		return &current
	}

	role, grants := r.Args[ArgTestRole]
	_, masks := r.Args[legacyMasking]
	switch {
	case r.Args[legacyFormer] != "":
		current.Kind = DropFormerPrimary
	case grants && role == "":
		current.Kind, current.Target.Source = RevokeTest, r.Args[legacySource]
	case grants:
		current.Kind, current.Target.Source = GrantTest, r.Args[legacySource]
	case masks:
		var p Propose
		p.SetMaskingRules(legacyRules(r.Target.Source, r.Args), false)
		current.Kind, current.Target.Source, current.Args = p.Kind, r.Args[legacySource], p.Args
	}
	return &current
}

func legacyBuildKind(text string) Kind {
	if !strings.Contains(text, `"role"`) && !strings.Contains(text, `"apply"`) { // plans are large
		return CreateInstance
	}
	var plan struct {
		Role  string `json:"role"`
		Apply struct {
			Drop     bool              `json:"drop"`
			Upgrade  int               `json:"upgrade"`
			Settings map[string]string `json:"settings"`
		} `json:"apply"`
	}
	switch {
	case json.Unmarshal([]byte(text), &plan) != nil:
	case plan.Role != "":
		return CreateSuccessor
	case plan.Apply.Drop:
		return KindOfTest(plan.Apply.Upgrade, plan.Apply.Settings)
	}
	return CreateInstance
}

// InterpretDetail returns the detail of one of the request's audit entries as it would be written today.
func (r *Request) InterpretDetail(e AuditEntry) string {
	if e.Action != "PROPOSE" {
		return e.Detail
	}
	if current := r.Interpreted(); current.Kind != r.Kind {
		return current.describe() + " hash " + r.Hash
	}
	return e.Detail
}

// legacyRules reads the rules of a model or of a request. A release that did not know ArgRules left the previous list
// in the model when it changed a rule, so the list counts only if it agrees with the statement.
func legacyRules(source string, args map[string]string) []MaskingRule {
	rules, statement := parseRules(args), args[legacyMasking]
	if len(rules) > 0 && (statement == legacyRuleSet || statement == rules[0].Statement) {
		return rules
	}
	column := strings.TrimSuffix(strings.TrimPrefix(source, legacyMaskingPrefix), " in "+args[legacySource])
	return []MaskingRule{{Column: column, Statement: statement}}
}

func (d *data) legacyMaskingDecisions() (out []maskingDecision) {
	for _, m := range values(d.Models) {
		if _, ok := m.Params[legacyMasking]; !ok || !strings.HasPrefix(m.Source, legacyMaskingPrefix) {
			continue
		}
		t := Target{Agent: m.Agent, SystemID: m.Params[legacyPrimary], Source: m.Params[legacySource]}
		if r := d.find(m.Request); r != nil {
			t.SystemID = r.Target.SystemID
		}
		out = append(out, maskingDecision{Target: t, Rules: legacyRules(m.Source, m.Params), Request: m.Request})
	}
	return out
}

func (d *data) legacyTestGrants() (out []TestGrant) {
	for _, m := range values(d.Models) {
		if p := m.Params; p[ArgTestRole] != "" {
			out = append(out, TestGrant{m.Agent, p[legacySource], p[legacyTested], p[ArgLogin], p[ArgTestRole], m.Request})
		}
	}
	return out
}

func legacyMaskingKey(t Target) string {
	return modelKey(Target{Agent: t.Agent, Source: legacyMaskingPrefix + t.Name + " in " + t.Source})
}

func legacyGrantKey(g TestGrant) string {
	return modelKey(Target{Agent: g.Agent, Source: fmt.Sprintf("tests by %q on %q in %q", g.Login, g.Instance, g.Source)})
}

// supersedeLegacyModel removes a model that stored a rule or a grant, and makes its open requests stale.
func (x *step) supersedeLegacyModel(key string) {
	delete(x.d.Models, key)
	for _, r := range x.d.Requests {
		if r.Phase.Open() && modelKey(r.Target) == key {
			x.move(r, Stale, "cluster", "STALE", "a later decision has superseded it")
		}
	}
}
