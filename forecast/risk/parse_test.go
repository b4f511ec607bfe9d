package risk

import (
	"slices"
	"testing"
)

// TestSpoken finds the tables of dynamic SQL in every kind of string constant.
func TestSpoken(t *testing.T) {
	t.Parallel()
	for _, constant := range []string{`'UPDATE t SET a = ''x'''`, `E'UPDATE t SET a = 1'`, `$$UPDATE t SET a = 1$$`,
		`$x$UPDATE t SET a = $y$$y$ $x$`} {
		script, err := Parse("DO $body$ BEGIN EXECUTE " + constant + "; END $body$")
		if err != nil {
			t.Fatal(err)
		}
		if names := script.namesInCode(); !slices.Contains(names, `"t"`) {
			t.Errorf("%s: %q", constant, names)
		}
	}
}
