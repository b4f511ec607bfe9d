package planonly

import (
	"fmt"
	"testing"
)

func TestCombinationsReadsPostgreSQL19Arrays(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`[{"attributes": [3, -1], "ndistinct": 11}]`:                    "[{[3 -1] 11}]",
		`[{"attributes": [2, 5], "dependency": 1, "degree": 0.250000}]`: "[{[2 5 1] 0.25}]",
	} {
		if got, err := combinations(text); err != nil || fmt.Sprint(got) != want {
			t.Errorf("combinations(%s) = %v, %v, want %s", text, got, err, want)
		}
	}
}
