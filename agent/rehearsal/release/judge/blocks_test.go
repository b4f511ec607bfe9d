package judge

import (
	"testing"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/forecast/risk"
)

func TestLongLockFailsWithoutLoad(t *testing.T) {
	t.Parallel()
	noLoad := func(r *Record) {
		r.Projection.Statements = nil
		r.Queries = nil
		r.Before = nil
		r.Compared = nil
		r.Activity.IsDeclared = false
		r.Schema = facts.Schema{Before: []catalog.Object{tableObject("orders", ordersOID)}}
	}
	createsTable := func(r *Record) {
		r.Schema = facts.Schema{Added: r.Schema.Before}
	}

	checkVerdicts(t, Script, []verdictCase{
		{"long lock", all(noLoad, holds(risk.AccessExclusive, 1001*ms)), fail, "any reads and writes"},
		{"long index build", all(noLoad, holds(risk.Share, 1001*ms)), fail, "any writes"},
		{"concurrent index build", all(noLoad, holds(risk.ShareUpdateExclusive, 1001*ms)), pass, "no check has found a harm"},
		{"short lock", all(noLoad, holds(risk.AccessExclusive, 1000*ms)), pass, "no check has found a harm"},
		{"new table", all(noLoad, createsTable, holds(risk.AccessExclusive, 1001*ms)), pass, "no check has found a harm"},
	})
}
