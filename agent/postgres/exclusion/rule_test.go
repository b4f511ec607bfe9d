package exclusion

import "testing"

func TestParseReadsNamesAsSQLDoes(t *testing.T) {
	t.Parallel()
	rules, err := Parse([]string{`Shop:*."a.""B".ÄB?`})
	if err != nil {
		t.Fatal(err)
	}
	want := pattern{`*."a.""B".ÄB`, "", `a."B`, "Äb"}
	if r := rules[0]; r.patterns[0] != want || r.Database != "shop" || !r.optional {
		t.Errorf("rule = %+v, want the optional pattern %+v in database shop", r, want)
	}

	for _, entry := range []string{"", "a.", "a.b.c.d", "log_*", `"a`, `""`, "a b", "db:"} {
		if _, err := Parse([]string{entry}); err == nil {
			t.Errorf("Parse(%q) succeeded, want an error", entry)
		}
	}
}
