package plan

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/sqlerr"
)

// maskedBy is the plan for one table with one masked column.
func maskedBy(t *testing.T, rule string) masking.Plan {
	t.Helper()
	var rules []masking.Rule
	if rule != "" {
		r, err := masking.ParseRule(rule)
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, r)
	}
	p, err := masking.Make(masking.Schema{Encoding: "UTF8", Relations: []catalog.Table{{Schema: "public", Name: "people",
		Columns: []catalog.Column{{Name: "email", BaseSchema: "pg_catalog", BaseName: "text"},
			{Name: "id", BaseSchema: "pg_catalog", BaseName: "int4"}}}}}, rules, masking.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestBuildRequiresTheApprovedMasking(t *testing.T) {
	t.Parallel()
	const rule = "MASK COLUMN people.email"
	for _, c := range []struct{ name, approved, now, code string }{
		{"nothing to mask", "", "", ""},
		{"as approved", rule, rule, ""},
		{"a new rule", "", rule, sqlerr.ObjectNotInState},
		{"a rule less", rule, "", sqlerr.ObjectNotInState},
		{"another method", rule, rule + " USING hash", sqlerr.ObjectNotInState},
	} {
		now := c.approved
		o := Masking(func(context.Context, string, masking.Options) (masking.Plan, error) { return maskedBy(t, now), nil })
		plan, err := o.plan(t.Context(), "shop", masking.Options{})
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(InstanceConfig{Masking: plan})
		if err != nil {
			t.Fatal(err)
		}

		config, err := ParseConfig(string(text))
		if err != nil {
			t.Fatal(err)
		}
		now = c.now
		m, err := o.Masker(t.Context(), config)
		switch {
		case c.code != "" && (sqlerr.Code(err) != c.code || !strings.Contains(err.Error(), "public.people.email")):
			t.Errorf("%s: %v, want SQLSTATE %s with the column", c.name, err, c.code)
		case c.code == "" && (err != nil || (m != nil) != (c.approved != "")):
			t.Errorf("%s: masker = %v, %v; want one exactly if a rule was approved", c.name, m, err)
		}
	}
}

func TestPlanWithoutMaskingKeepsItsHashButCannotBypassARule(t *testing.T) {
	t.Parallel()
	text, err := json.Marshal(InstanceConfig{})
	if err != nil || strings.Contains(string(text), "masking") {
		t.Errorf("a plan without masking: %s %v, want no such field", text, err)
	}
	o := Masking(func(context.Context, string, masking.Options) (masking.Plan, error) {
		return maskedBy(t, "MASK COLUMN people.email"), nil
	})
	if _, err := o.Masker(t.Context(), InstanceConfig{}); sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("an old plan beside a rule: %v, want SQLSTATE %q", err, sqlerr.ObjectNotInState)
	}
}
