package release

import (
	"fmt"
	"slices"
	"testing"

	"foreshadow/forecast/risk"
)

func TestStopPointsAreWhereASecondRunRepeatsOrLacksSomething(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		script string
		lines  []int
		want   []string // the next part, and the one at which the second run begins
	}{
		"one transaction":            {"BEGIN; DROP TABLE a; DROP TABLE b; COMMIT; RESET ALL", nil, nil},
		"a transaction in each file": {"BEGIN; DROP TABLE a; COMMIT;\nBEGIN; DROP TABLE b; COMMIT", []int{2}, nil},
		"two transactions":           {"BEGIN; DROP TABLE a; COMMIT; BEGIN; DROP TABLE b; COMMIT", nil, []string{"3 from 0"}},
		"a setting before a change":  {"SET lock_timeout = 1; DROP TABLE a", nil, nil},
		"a setting in an earlier file": {"SET search_path = x; DROP TABLE a;\n\n-- b\nDROP TABLE b; DROP TABLE c", []int{3},
			[]string{"2 from 2", "3 from 2"}},
		"concurrently": {"DROP TABLE a; DROP INDEX CONCURRENTLY b", nil, []string{"1 from 0", "inside 1 from 0"}},
		"code with two commits": {"DO $$ BEGIN COMMIT; PERFORM 'commit;'; COMMIT ; END $$", nil,
			[]string{"inside 0 from 0", "inside 0 from 0"}},
	} {
		script, err := risk.Parse(c.script)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range stopPoints(script.Parts(), partsAtLines(c.script, script.Parts(), c.lines), "") {
			text := fmt.Sprint(p.next, " from ", p.resume)
			if p.isInside() {
				text = "inside " + text
			}
			got = append(got, text)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: stops = %q, want %q", name, got, c.want)
		}
	}
}
