package table

import (
	"testing"

	"foreshadow/agent/shadow/change"
)

// TestTransitionKeepsEveryWarning checks that the warning about a dropped column does not replace an earlier one.
func TestTransitionKeepsEveryWarning(t *testing.T) {
	t.Parallel()
	then := &change.Relation{Columns: []change.Column{{Name: "a"}, {Name: "b"}}}
	tr := Transition{Note: "is incomplete"}
	for range 2 { // once for each end of the range
		if err := tr.compare(then, false); err != nil {
			t.Fatal(err)
		}
	}
	want := `is incomplete, and no longer has the column "a", whose values are not restored, ` +
		`and no longer has the column "b", whose values are not restored`
	if tr.Note != want {
		t.Errorf("got %q, want %q", tr.Note, want)
	}
}
