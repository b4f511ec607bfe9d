package dismiss

import (
	"slices"
	"strings"
	"testing"

	"foreshadow/sql/sqlerr"
)

func TestEveryLineEndEndsAComment(t *testing.T) {
	t.Parallel()
	want := []string{"0123456789ab", "ba9876543210"}
	for _, end := range []string{"\n", "\r\n", "\r"} {
		text := "# exports" + end + want[0] + " # weekly" + end + want[1] + end
		if got, err := Parse(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("Parse(%q) = %q, %v; want %q", text, got, err, want)
		}
		if _, err := Parse(text + "wrong"); err == nil || !strings.Contains(sqlerr.From(err).Hint, "line 4") {
			t.Errorf("with line end %q: error = %v, want one for line 4", end, err)
		}
	}
}
