package planonly

import (
	"strings"
	"testing"
)

func TestParsePlanRequiresExactlyOnePlan(t *testing.T) {
	p, err := parsePlan([]byte(`[{"Plan": {"Node Type": "Limit", "Plans": [{"Node Type": "Sort",
		"Plans": [{"Node Type": "Seq Scan", "Relation Name": "orders"}]}]}}]`))
	if got, want := p.Text(describe), "Limit\n  Sort\n    Seq Scan on orders"; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := parsePlan([]byte(`[]`)); err == nil || !strings.HasSuffix(err.Error(), "0 plans instead of one") {
		t.Errorf("no plan: got %v, want an error with the number of plans", err)
	}
}
