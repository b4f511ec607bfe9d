package history

import (
	"strings"
	"testing"

	"foreshadow/sql/sqlerr"
)

func TestLSNsResolveAcrossForksUnlessAmbiguous(t *testing.T) {
	t.Parallel()
	const b = BranchSize
	once := Forks{{Shared: 0x100, End: 0x200, After: b}}
	twice := Forks{once[0], {Shared: b + 0x300, End: b + 0x400, Before: b, After: 2 * b}}
	for _, c := range []struct {
		name      string
		forks     Forks
		lsn, want LSN
		choices   string // of an ambiguous LSN
	}{
		{"no fork", nil, 0x150, 0x150, ""},
		{"shared by both branches", once, 0x100, 0x100, ""},
		{"first lost LSN", once, 0x101, 0, "'80000000/101', '100000/101'"},
		{"last lost LSN", once, 0x200, 0, "'80000000/200', '100000/200'"},
		{"only the new primary has it", once, 0x201, b + 0x201, ""},
		{"position shown by the agent", once, b + 0x150, b + 0x150, ""},
		{"abandoned branch selected", once, abandoned + 0x150, 0x150, ""},
		{"between two forks", twice, 0x250, b + 0x250, ""},
		{"lost in the second fork", twice, 0x350, 0, "'100000/350', '200000/350'"},
		{"after two forks", twice, 0x450, 2*b + 0x450, ""},
		{"unknown fork point", Forks{{End: 0x200, After: b}}, 0x50, 0, "'80000000/50', '100000/50'"},
		{"new primary was already further", Forks{{Shared: 0x100, End: 0x200}}, 0x150, 0, "'80000000/150'."},
		{"beyond a fork without an offset", Forks{{Shared: 0x100, End: 0x200}}, 0x250, 0x250, ""},
		{"offset of an earlier release", Forks{{Shared: 0x100, End: 0x1000100, After: 0x1000000}}, 0x5000000, 0,
			"'80000000/5000000', '80000000/6000000'"},
	} {
		got, err := c.forks.Resolve(c.lsn)
		if got != c.want || (err != nil) != (c.choices != "") || err != nil && !strings.Contains(sqlerr.From(err).Hint, c.choices) {
			t.Errorf("%s: %s is %s, %+v; want %s %s", c.name, c.lsn, got, err, c.want, c.choices)
		}
		if err == nil && c.forks.Primary(got) != c.lsn%b {
			t.Errorf("%s: %s has the LSN %s on the primary, want %s", c.name, got, c.forks.Primary(got), c.lsn%b)
		}
	}
}
