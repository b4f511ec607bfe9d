package table

import (
	"testing"

	"foreshadow/agent/shadow/change"
)

func TestGeneratedColumnsAreKnownUntilExpressionChanges(t *testing.T) {
	t.Parallel()
	shapes := Shapes{{Trace: &change.Trace{Width: 3}}, {Trace: &change.Trace{Width: 4}}}
	tbl := NewTable(5, &shapes)
	tbl.Epochs = Epochs{{Version: 1, In: Mark{LSN: 10}}, {Version: 2, In: Mark{LSN: 20}}}
	old, added, late := change.Generated{AttNum: 3, Name: "old", Expression: 1}, change.Generated{AttNum: 4, Name: "added", Expression: 1}, change.Generated{AttNum: 5, Name: "late", Expression: 1}
	renamed, changed := old, added
	renamed.Name, changed.Expression = "renamed", 2
	for _, c := range []struct {
		at   Mark
		seen []change.Generated
		want []Generated // nil where nothing is news
	}{
		{Mark{LSN: 30}, []change.Generated{old, added}, []Generated{{old, Mark{}}, {added, Mark{LSN: 20}}}},
		{Mark{LSN: 40}, []change.Generated{old, added}, nil},
		{Mark{LSN: 50}, []change.Generated{renamed, changed, late}, []Generated{{renamed, Mark{}}, {changed, Mark{LSN: 50}}, {late, Mark{LSN: 50}}}},
		{Mark{LSN: 60}, []change.Generated{late}, []Generated{{late, Mark{LSN: 50}}}},
	} {
		if news := tbl.Compute(c.seen, c.at); news != (c.want != nil) {
			t.Errorf("Compute() at %s = %t, want %t", c.at.LSN, news, !news)
		}
		for i, want := range c.want {
			if len(tbl.Generated) != len(c.want) || tbl.Generated[i] != want {
				t.Errorf("at %s: %v, want %v", c.at.LSN, tbl.Generated, c.want)
			}
		}
	}
}
