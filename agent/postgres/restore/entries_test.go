package restore

import "testing"

func TestOnlyInternalOptionsAreRemoved(t *testing.T) {
	t.Parallel()
	const alter = "ALTER TABLE pg_notes ALTER COLUMN body SET "
	for options, want := range map[string]string{
		"(pg_attver=1);":               "",
		"(n_distinct=5, pg_attver=1);": alter + "(n_distinct=5);",
		"(n_distinct=5), ADD a int;":   alter + "(n_distinct=5), ADD a int;",
		"();":                          alter + "();",
	} {
		if got := WithoutInternalOptions(alter + options); got != want {
			t.Errorf("SET %s: got %q, want %q", options, got, want)
		}
	}
}
