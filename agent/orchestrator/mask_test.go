package orchestrator

import (
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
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
		m, err := o.masker(t.Context(), config)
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
	if _, err := o.masker(t.Context(), InstanceConfig{}); sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("an old plan beside a rule: %v, want SQLSTATE %q", err, sqlerr.ObjectNotInState)
	}
}

// sampled notes which keys it is asked for.
type sampled struct {
	Store
	keys string
}

func (s *sampled) Subset(_ context.Context, _ uint32, _ history.LSN, p history.Subset) (result.Rows, error) {
	s.keys = p.Keys
	return nil, io.EOF
}

func TestSampleLooksUpTheOriginalsOfMaskedKeys(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ method, keys string }{{"", `[["ann@example.org","7"]]`}, {" USING hash", ""}} {
		m, err := masking.New(maskedBy(t, "MASK COLUMN people.email"+c.method), masking.NewKey())
		if err != nil {
			t.Fatal(err)
		}
		source := &sampled{}
		sampler := maskStore(m, source, []change.Relation{{OID: 1, Schema: "public", Name: "people"}}).(seed.Sampler)
		masked := m.Mask("public.people", "email", "ann@example.org")
		_, err = sampler.Subset(t.Context(), 1, 0, history.Subset{Columns: []string{"email", "id"}, Keys: `[["` + masked + `","7"]]`})
		if source.keys != c.keys || c.keys == "" && sqlerr.Code(err) != sqlerr.FeatureNotSupported {
			t.Errorf("a key masked%s: the source is asked for %q: %v, want %q", c.method, source.keys, err, c.keys)
		}
	}
}
