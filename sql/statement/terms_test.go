package statement

import (
	"strings"
	"testing"
)

func TestTermsListIndexableConditionsAndSortKeys(t *testing.T) {
	t.Parallel()
	p := Plan{HashCond: `(o."user" = "U x".id)`, SortKey: []string{"o.at DESC NULLS LAST", "(lower(o.code))", "(o.a + 1)", "o.id"},
		Filter: `(((o.state)::text = 'o.x = 1'::text) AND (NOT o.done) AND (o.gone IS NULL) AND (o.a <> 1) AND ` +
			`(o.total > (InitPlan 1).col1) AND (NOT (ANY (o.b = (hashed SubPlan 2).col1))) AND (SubPlan 3))`}
	conditions, order := p.Terms()
	var got []string
	for _, c := range append(conditions, order...) {
		got = append(got, strings.TrimSpace(c.Alias+" "+c.Key+c.Order+" "+c.Place.String()+" "+c.Predicate))
	}
	want := `o state equal; o done equal NOT done; o gone equal gone IS NULL; o total range; o "user" equal; U x id equal; ` +
		`o at DESC NULLS LAST other; o lower(code) other`
	if text := strings.Join(got, "; "); text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
}

func TestExpressionTermsHaveOnlyTheConstantsOfTheStatement(t *testing.T) {
	t.Parallel()
	reader := NewTermReader("SELECT FROM o WHERE data ->> 'kind' = $1")
	for condition, want := range map[string]string{
		`((o.data ->> 'kind'::text) = 'secret'::text)`: `(data ->> 'kind'::text)`,
		`(COALESCE(o.a, o."B") > 5)`:                   `(COALESCE(a, "B"))`,
		`((o.code)::uuid = 'secret'::uuid)`:            `(code::uuid)`,
		`((o.code)::text = 'secret'::text)`:            `code`,
		`(o.done IS NOT TRUE)`:                         `done done IS NOT TRUE`,
		`((o.data ->> 'secret'::text) = 'kind'::text)`: ``,
		`((o.a + p.a) = 5)`:                            ``,
		`((o.a + (InitPlan 1).col1) = 5)`:              ``,
		`((o.a + $0) = 5)`:                             ``,
		`(app.digest(o.a) = 5)`:                        ``,
	} {
		var got string
		conditions, _ := reader.Terms(Plan{Filter: condition})
		for _, c := range conditions {
			got += strings.TrimSpace(c.Key + " " + c.Predicate)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", condition, got, want)
		}
	}
}

func TestBindReplacesOnlyTheGivenParameters(t *testing.T) {
	t.Parallel()
	if got := Bind("SELECT '$1', $1, $10, $2, 1", map[int]string{1: "'$2'", 10: "7"}); got != "SELECT '$1', ('$2'), (7), $2, 1" {
		t.Errorf("Bind = %s, want only the parameters $1 and $10 replaced", got)
	}
}
