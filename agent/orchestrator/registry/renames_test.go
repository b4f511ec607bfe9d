package registry

import (
	"reflect"
	"testing"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/difference"
)

func TestDifferencesFollowRenames(t *testing.T) {
	t.Parallel()
	r := Record{Report: []fidelity.Row{{Relation: "s.a"}, {Relation: "s.gone"}}, Differences: difference.Record{
		{}, {Table: "s.a"}, {Table: "s.a", Column: "x"}, {Table: "s.a", Column: "gone"}, {Table: "s.gone"}}}
	r.Rename(map[string]string{"s.a": "s.b", "s.a.x": "s.b.y", "s.a.gone": "", "s.gone": ""})

	want := difference.Record{{}, {Table: "s.b"}, {Table: "s.b", Column: "y"}}
	if !reflect.DeepEqual(r.Differences, want) || len(r.Report) != 1 || r.Report[0].Relation != "s.b" {
		t.Errorf("got %#v with report %+v, want %#v with a report on s.b", r.Differences, r.Report, want)
	}
}
