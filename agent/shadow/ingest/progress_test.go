package ingest

import (
	"testing"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
)

func TestDroppedTableLeavesCopyQueue(t *testing.T) {
	t.Parallel()
	g := &Ingest{progress: &progress{copies: map[uint32]*Operation{}}}
	tables := []capture.Table{{Logged: true, Relation: change.Relation{OID: 1, Name: "kept"}}, {Logged: true, Relation: change.Relation{OID: 2, Name: "dropped"}}}
	for i, phase := range []string{PhaseDone, PhaseWaiting} {
		g.progress.updateCopy(&tables[i], func(o *Operation) { o.Phase = phase })
	}
	if err := g.matchTables(t.Context(), &capture.Catalog{Tables: tables[:1]}, shadow.State{}, 0, true); err != nil {
		t.Fatal(err)
	}
	if ops := g.Operations(); len(ops) != 1 || ops[0].Phase != PhaseDone {
		t.Errorf("operations = %+v, want one that is done", ops)
	}
}
