package quote

import "testing"

func TestFillLeavesValuesAndOtherBracesUnchanged(t *testing.T) {
	t.Parallel()
	got := Fill("SELECT '{a}', {n} % 2 FROM {table} LIMIT {n}", Fields{"table": Ident("{n} %s"), "n": 3})
	if want := `SELECT '{a}', 3 % 2 FROM "{n} %s" LIMIT 3`; got != want {
		t.Errorf("Fill = %s, want %s", got, want)
	}
}
