package undo

import (
	"slices"
	"testing"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

func TestScriptWarnsOfPartitionInItsFirstCopy(t *testing.T) {
	t.Parallel()
	const parent, copied, copying = 1, 2, 3
	s := script{Script: history.Script{Tables: []uint32{parent}}}
	err := s.addSources([]table.Transition{
		{Relation: change.Relation{OID: copied}, Parents: []uint32{parent}, Now: "FROM january"},
		{Relation: change.Relation{OID: copying}},
	}, []catalog.Table{
		{OID: copied, Root: parent, Kind: "r", Schema: "public", Name: "january"},
		{OID: copying, Root: parent, Kind: "r", Schema: "public", Name: "february"},
	})

	want := []warning{{"public.february", "table public.february is left out because it is not captured"}}
	if err != nil || !slices.Equal(s.Warnings, want) {
		t.Errorf("warnings = %v, %v; want %v", s.Warnings, err, want)
	}
}
