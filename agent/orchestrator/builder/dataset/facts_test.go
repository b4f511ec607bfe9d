package dataset

import "testing"

func TestFactsExpireWhenChangesAddUp(t *testing.T) {
	t.Parallel()
	events := &Table{Schema: "public", Name: "events", SourceRows: 1000}
	users := &Table{Schema: "public", Name: "users", SourceRows: 1000}
	sh := &Schema{Relations: map[string]Relation{
		"public.events": {Root: events}, "public.events_1": {Root: events}, "public.users": {Root: users},
	}}
	ofBoth := Question{"both", []*Table{users, events}}
	ofUsers := Question{"users", []*Table{users}}

	var facts *Facts
	for build, wantsBoth := range []bool{false, true, true, false, true} {
		facts = NewFacts(facts, map[string]int64{"public.events_1": 20})
		facts.Expire(sh)
		for q, want := range map[*Question]bool{&ofBoth: wantsBoth, &ofUsers: build > 0} {
			isKnown := facts.Recall(*q) != nil
			if isKnown != want {
				t.Errorf("build %d knows %q: %t, want %t", build, q.Text, isKnown, want)
			}
			if !isKnown {
				facts.Remember(*q, true)
			}
		}
	}
}

func TestFactsApplyOnlyToTheRowsOfTheSource(t *testing.T) {
	t.Parallel()
	whole := &Table{Rows: 1_000_000}
	first := NewFacts(nil, nil)
	first.Remember(Question{whole.Sample(), []*Table{whole}}, true)

	for name, table := range map[string]*Table{
		"larger":  {Rows: 1_010_000},
		"sampled": {Rows: 1_000_000, Sampled: true},
		"shrunk":  {Rows: 1_000_000, Shrunk: true},
		"moved":   {Rows: 1_000_000, Moved: true},
	} {
		isKnown := NewFacts(first, nil).Recall(Question{table.Sample(), []*Table{table}}) != nil
		if want := name == "larger"; isKnown != want {
			t.Errorf("the answer applies to a %s table: %t, want %t", name, isKnown, want)
		}
	}
}
