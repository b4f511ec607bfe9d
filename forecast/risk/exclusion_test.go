package risk

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseExclusionAcceptsOnlySortableForms(t *testing.T) {
	t.Parallel()
	for constraint, want := range map[string]*Exclusion{
		"EXCLUDE USING gist (a WITH =, tsrange(b, c) WITH &&) WHERE (d AND a > 0)": {Keys: []string{`"a"`},
			Range: "range_merge((tsrange(b, c)), (tsrange(b, c)))", Predicate: "d AND a > 0", Columns: []string{"a", "b", "c", "d"}},
		"EXCLUDE (a WITH OPERATOR(pg_catalog.=))":   {Keys: []string{`"a"`}, Columns: []string{"a"}},
		"EXCLUDE USING gist (a WITH &&, b WITH &&)": nil,
		"EXCLUDE USING gist (a WITH =, b WITH <>)":  nil,
		"UNIQUE (a, b WITHOUT OVERLAPS)":            nil,
		"(":                                         nil,
	} {
		if diff := cmp.Diff(want, ParseExclusion("ALTER TABLE t ADD "+constraint)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", constraint, diff)
		}
	}
}
