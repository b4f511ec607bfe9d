package state

import (
	"slices"
	"testing"
)

// All agents of a primary share its decisions, that another primary can only mask more, and
// that OIDs of another primary never leave a column unmasked.
func TestMaskingRulesOfOtherPrimariesOnlyMaskMore(t *testing.T) {
	t.Parallel()
	s := New()
	primaries := map[string]string{"a": "1", "b": "1", "other": "2"}
	request := uint64(0)
	execute := func(agent string, p Propose) {
		request++
		p.Target.Agent = agent
		kinds[p.Kind].effect(&step{d: &s.d}, &Request{ID: request, Target: p.Target, Args: p.Args})
	}

	set := func(agent, source string, replace bool, rules ...MaskingRule) {
		p := Propose{Target: Target{Source: source, SystemID: primaries[agent]}}
		p.SetMaskingRules(rules, replace)
		execute(agent, p)
	}

	setByEarlierVersion := func(agent, column, statement string) {
		execute(agent, Propose{Kind: AlterModel, Target: Target{Source: legacyMaskingPrefix + column + " in shop"},
			Args: map[string]string{legacyMasking: statement, legacySource: "shop", legacyPrimary: primaries[agent],
				ArgRules: `[{"column":"outdated","rule":"mask"}]`}})
	}

	const keep = "x USING keep"
	setByEarlierVersion("a", "t.a", "overwritten")
	set("a", "shop", true, MaskingRule{Column: "t.a", Statement: "mask", Table: 7, Number: 1})
	set("a", "shop", false, MaskingRule{Column: "t.a", Table: 8, Number: 1})
	set("b", "shop", true, MaskingRule{Column: "t.b", Statement: keep, Table: 7, Number: 2},
		MaskingRule{Column: "t.c", Statement: "mask", Table: 7, Number: 3})
	set("a", "stock", true, MaskingRule{Column: "t.a", Statement: "another database"})
	set("other", "shop", true, MaskingRule{Column: "t.d", Statement: "mask", Table: 7, Number: 4},
		MaskingRule{Column: "t.e", Statement: keep}, MaskingRule{Column: "t.f"})
	setByEarlierVersion("a", "t.g", "mask")
	setByEarlierVersion("a", "t.g", keep)
	shared := []MaskingRule{{"t.a", "mask", 7, 1, 2, false}, {"t.a", "", 8, 1, 3, false}, {"t.b", keep, 7, 2, 4, false},
		{"t.c", "mask", 7, 3, 4, false}, {"t.d", "mask", 0, 0, 6, true}, {"t.g", keep, 0, 0, 8, false}}
	for _, c := range []struct {
		agent, primary string
		want           []MaskingRule
	}{{"a", "1", shared}, {"b", "1", shared}, {"b", "upgraded", []MaskingRule{{"t.a", "mask", 0, 0, 2, true},
		{"t.b", keep, 0, 0, 4, false}, {"t.c", "mask", 7, 3, 4, false}, {"t.d", "mask", 0, 0, 6, true}}}} {
		if rules := s.MaskingRules(c.agent, c.primary, "shop"); !slices.Equal(rules, c.want) {
			t.Errorf("agent %s of primary %s: %+v, want %+v", c.agent, c.primary, rules, c.want)
		}
	}

	delete(s.d.Models[legacyMaskingKey(Target{Agent: "a", Source: "shop", Name: "t.g"})].Params, legacyPrimary)
	s.d.Requests = []*Request{{ID: 8, Target: Target{SystemID: "1"}}}
	if rules := s.MaskingRules("b", "1", "shop"); !slices.Equal(rules, shared) {
		t.Errorf("with a rule whose primary is only in its request: %+v", rules)
	}
}

func TestAuditNamesEveryColumnAndGrantee(t *testing.T) {
	t.Parallel()
	masking := proposeOn("a", "", "", nil)
	masking.SetMaskingRules([]MaskingRule{{Column: "t.a"}, {Column: "t.b", Statement: "MASK COLUMN t.b"}}, true)
	for want, p := range map[string]*Propose{
		"UNMASK COLUMN t.a; MASK COLUMN t.b in shop@a":                   masking,
		"GRANT TEST ON PREDICTIVE INSTANCE n TO ci (role app) in shop@a": proposeOn("a", GrantTest, "n", testerArgs),
		"DROP PREDICTIVE INSTANCE (former primary) old@a":                proposeOn("a", DropFormerPrimary, "old", nil),
	} {
		m := newMachine(t)
		before := m.s.Entries()
		r := m.execute(p)
		if got := m.s.Audit(before)[0].Detail; got != want+" hash "+r.Hash || m.s.Version() != 6 {
			t.Errorf("got %q in version %d, want %q in version 6", got, m.s.Version(), want)
		}
	}
}
