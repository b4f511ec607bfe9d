package table

import (
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/types"
)

// anyRow draws the columns of a table and a row of it, with texts that are what their types print and texts that are
// not.
func anyRow(t *rapid.T) (*change.Relation, []change.Value) {
	pieces := rapid.SampledFrom([]string{"abcdefgh", "abc", " ", "!", "#", "[", "]", `"`, `\`, "\n", "\t", "\r", "\x00", "\x1f",
		"\x7f", "é", "\xa2", "\xdc", "\xff"})
	rel, row := &change.Relation{}, []change.Value{}
	for range rapid.IntRange(0, 5).Draw(t, "columns") {
		typ := rapid.SampledFrom([]uint32{types.Bool, types.Numeric, types.JSONB, types.Text}).Draw(t, "type")
		v := change.Value{State: rapid.SampledFrom([]change.State{change.Set, change.Set, change.Set, change.Null,
			change.Unchanged, change.NotSent}).Draw(t, "state")}
		switch {
		case v.State != change.Set:
		case typ == types.Bool:
			v.Text = []byte(rapid.SampledFrom([]string{"t", "f"}).Draw(t, "boolean"))
		case typ == types.Numeric:
			v.Text = []byte(rapid.SampledFrom([]string{"-1.5", "0", "NaN", "Infinity"}).Draw(t, "number"))
		default:
			for _, p := range rapid.SliceOfN(pieces, 0, 40).Draw(t, "text") {
				v.Text = append(v.Text, p...)
			}
		}
		rel.Columns, row = append(rel.Columns, change.Column{Name: `a "name"`, TypeOID: typ}), append(row, v)
	}
	return rel, row
}

func TestJSONSizeMatchesWrittenJSON(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		rel, row := anyRow(t)
		text := AppendJSON(nil, JSONColumns(rel), row, nil)
		if size, valid := JSONSize(JSONColumns(rel), row); size != len(text) || valid != utf8.Valid(text) {
			t.Errorf("JSONSize(%q): want %d and its UTF-8 validity, got %d, %t", text, len(text), size, valid)
		}
	})
}
