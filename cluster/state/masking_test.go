package state

import (
	"slices"
	"strings"
	"testing"
)

// TestMaskingRules holds that all agents of a primary share its decisions, that another primary can only mask more, and
// that OIDs of another primary never leave a column unmasked.
func TestMaskingRules(t *testing.T) {
	t.Parallel()
	s := New()
	primaries := map[string]string{"a": "1", "b": "1", "other": "2"}
	request := uint64(0)
	execute := func(agent string, p Propose) {
		request++
		p.Target.Agent = agent
		setParams(&step{d: &s.d}, &Request{ID: request, Target: p.Target, Args: p.Args})
	}
	set := func(agent, source string, replace bool, rules ...MaskingRule) {
		p := Propose{Target: Target{Source: source, SystemID: primaries[agent]}}
		if err := p.SetMaskingRules(rules, replace); err != nil {
			t.Fatal(err)
		}
		execute(agent, p)
	}
	setByEarlierVersion := func(agent, column, statement string) {
		execute(agent, Propose{Target: MaskingTarget("shop", column),
			Args: map[string]string{ArgMasking: statement, ArgSource: "shop", ArgPrimary: primaries[agent]}})
	}
	const keep = "x USING keep"
	set("a", "shop", true, MaskingRule{Column: "t.a", Statement: "overwritten", Table: 7, Number: 1})
	set("a", "shop", true, MaskingRule{Column: "t.a", Statement: "mask", Table: 7, Number: 1})
	set("a", "shop", false, MaskingRule{Column: "t.a", Table: 8, Number: 1})
	set("b", "shop", true, MaskingRule{Column: "t.b", Statement: keep, Table: 7, Number: 2},
		MaskingRule{Column: "t.c", Statement: "mask", Table: 7, Number: 3})
	set("a", "stock", true, MaskingRule{Column: "t.a", Statement: "another database"})
	set("other", "shop", true, MaskingRule{Column: "t.d", Statement: "mask", Table: 7, Number: 4},
		MaskingRule{Column: "t.e", Statement: keep}, MaskingRule{Column: "t.f"})
	set("a", "shop", true, MaskingRule{Column: "t.g", Statement: "mask", Table: 7, Number: 7})
	setByEarlierVersion("a", "t.g", keep)
	shared := []MaskingRule{{"t.a", "mask", 7, 1, 2, false}, {"t.a", "", 8, 1, 3, false}, {"t.b", keep, 7, 2, 4, false},
		{"t.c", "mask", 7, 3, 4, false}, {"t.d", "mask", 0, 0, 6, true}, {"t.g", keep, 0, 0, 8, false}}
	for _, c := range []struct {
		agent, primary string
		want           []MaskingRule
	}{{"a", "1", shared}, {"b", "1", shared}, {"b", "upgraded", []MaskingRule{{"t.a", "mask", 0, 0, 2, true},
		{"t.b", keep, 0, 0, 4, false}, {"t.c", "mask", 7, 3, 4, false}, {"t.d", "mask", 0, 0, 6, true}}}} {
		if rules := s.MaskingRules(c.agent, c.primary, "shop"); !slices.Equal(rules, c.want) {
			t.Errorf("agent %s of primary %s: %+v", c.agent, c.primary, rules)
		}
	}
	delete(s.d.Models[modelKey(Target{Agent: "a", Source: MaskingTarget("shop", "t.g").Source})].Params, ArgPrimary)
	s.d.Requests = []*Request{{ID: 8, Target: Target{SystemID: "1"}}}
	if rules := s.MaskingRules("b", "1", "shop"); !slices.Equal(rules, shared) {
		t.Errorf("with a rule whose primary is only in its request: %+v", rules)
	}
}

// TestRuleSetOnEarlierVersions holds that a set of rules needs no new version of the state machine, and that an earlier
// version finds it where it looks for rules, in a form that it refuses.
func TestRuleSetOnEarlierVersions(t *testing.T) {
	t.Parallel()
	p := Propose{Kind: InitializeModel, Target: Target{Source: "shop"}}
	if err := p.SetMaskingRules([]MaskingRule{{Column: "t.a"}, {Column: "t.b", Statement: "mask"}}, true); err != nil {
		t.Fatal(err)
	}
	r := Request{Kind: p.Kind, Target: p.Target, Args: p.Args}
	if VersionOf(&p) != 1 || !strings.HasPrefix(p.Target.Source, "masking of ") || p.Args[ArgMasking] != ruleSet ||
		r.Title() != "MASK COLUMN" || r.Target.Name != "2 columns" {
		t.Errorf("%s: %+v", r.Title(), p)
	}
}
