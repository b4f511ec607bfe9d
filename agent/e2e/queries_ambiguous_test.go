package e2e_test

import (
	"slices"
	"testing"
)

// sameColumns reports whether both answers are results, with the same column names and types.
func sameColumns(want, got answer) bool {
	return want.code == "" && got.code == "" && slices.Equal(want.fields, got.fields) && slices.Equal(want.mods, got.mods)
}

// dependsOnPlan reports whether the primary itself returns different rows for a query under another plan. Such a query
// has no single right answer. This happens when it sorts or chooses among equal values that print differently.
func (s *sides) dependsOnPlan(t *testing.T, sql string) bool {
	t.Helper()
	for _, method := range []string{"hashagg", "hashjoin", "mergejoin", "nestloop", "seqscan", "sort"} {
		usual := ask(t, s.primary, sql) // read again each time, because verdict modifies the rows
		ask(t, s.primary, "SET enable_"+method+" = off")
		other := ask(t, s.primary, sql)
		ask(t, s.primary, "RESET enable_"+method)

		if sameColumns(usual, other) && verdict(sql, usual, other) == different {
			return true
		}
	}
	return false
}

//suite:queries
func TestOnlyAmbiguousQueriesDependOnPlan(t *testing.T) {
	t.Parallel()
	s := newSides(t, "corpus.setup.sql", "equality.setup.sql")

	const groups = "SELECT CASE WHEN i <= 500 THEN 'A' ELSE 'a' END::citext FROM generate_series(1, 1000) i GROUP BY i"
	for sql, want := range map[string]bool{
		groups + " ORDER BY 1":    true,
		groups + " ORDER BY 1, i": false,
		groups:                    false,
		"SELECT 1 / 0":            false,
	} {
		if got := s.dependsOnPlan(t, sql); got != want {
			t.Errorf("dependsOnPlan(%s) = %v, want %v", sql, got, want)
		}
	}
}
