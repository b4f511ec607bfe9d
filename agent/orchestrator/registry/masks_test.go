package registry

import (
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/plan"
)

func TestMaskWarningNamesOnlyRulesThatAnInstanceLacks(t *testing.T) {
	t.Parallel()
	r := Record{MaskRequests: []uint64{5}, Config: plan.InstanceConfig{Name: "weekly", Masking: &masking.Plan{
		Tables: []masking.Table{{Relation: "public.t", Columns: []masking.Column{{Name: "masked", Using: "email"}}}}}}}
	mask := func(request uint64, column string, method masking.Method) masking.Decision {
		return masking.Decision{Name: "public.t." + column, Request: request, ID: masking.ColumnID{Table: 1, Number: 1},
			Rule: masking.Rule{Schema: "public", Table: "t", Column: column, Method: method}}
	}
	removal := mask(7, "renamed", "")
	removal.Removed = true

	for name, c := range map[string]struct {
		decisions []masking.Decision
		warns     bool
	}{
		"proposed before the build": {[]masking.Decision{mask(1, "open", "")}, true},
		"another method":            {[]masking.Decision{mask(6, "masked", masking.Null)}, true},
		"the same method":           {[]masking.Decision{mask(6, "masked", masking.Email)}, false},
		"renamed before the build":  {[]masking.Decision{mask(5, "former", masking.Email)}, false},
		"harmless":                  {[]masking.Decision{mask(6, "open", masking.Keep)}, false},
		"renamed and removed":       {[]masking.Decision{mask(6, "open", ""), removal}, false},
	} {
		if got := r.maskWarning(c.decisions); strings.Contains(got, "weekly REFRESH") != c.warns {
			t.Errorf("%s: warning = %q, want one: %t", name, got, c.warns)
		}
	}
}
