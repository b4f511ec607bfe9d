package table

import (
	"testing"

	"foreshadow/agent/shadow/change"
)

func TestTransitionRefusesReplacedColumn(t *testing.T) {
	t.Parallel()
	// Each letter is a column, and each dash a dropped one.
	relation := func(names string) (r change.Relation) {
		for i, name := range names {
			if name != '-' {
				r.Columns = append(r.Columns, change.Column{Name: string(name), AttNum: int16(i + 1)})
			}
		}
		return r
	}

	for now, want := range map[string]bool{
		"-ba": true, "-bc": true, "-a": true, "cba": true, "ba": true, "abc": false, "-b": false, "cb": false,
	} {
		table := &Table{Shapes: &Shapes{relation("ab"), relation(now)}, Version: 2,
			Epochs: Epochs{{Version: 1, N: 1}, {Version: 2, N: 2}}, Gens: []Generation{{Types: []string{"VARCHAR", "VARCHAR"}}, {}}}
		valuesDiffer := func(string, ...any) ([][]any, error) { return [][]any{{false}}, nil }
		tr := Transition{Note: "is incomplete"}
		if _, err := table.History(Log{Read: valuesDiffer}).project(&tr, [2]int{}, Span{}); (err != nil) != want {
			t.Errorf("from ab to %s: error = %v, want a refusal: %t", now, err, want)
		}

		const both = `is incomplete, and no longer has the column "a", whose values are not restored`
		if now == "-b" && tr.Note != both {
			t.Errorf("note = %q, want %q", tr.Note, both)
		}
	}
}
