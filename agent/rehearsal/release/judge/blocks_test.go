package judge

import (
	"testing"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast/risk"
)

func TestLongLockFailsWithoutLoad(t *testing.T) {
	t.Parallel()
	noLoad := func(r *Record) {
		r.Projection.Statements = nil
		r.Queries = nil
		r.Before = nil
		r.Compared = nil
	}
	createsTable := func(r *Record) {
		r.Schema.Added = []catalog.Object{{Signature: catalog.Signature{Kind: "table", OID: ordersOID}}}
	}

	checkVerdicts(t, Script, []verdictCase{
		{"long lock", all(noLoad, holds(risk.AccessExclusive, 1001*ms)), fail, "any reads and writes"},
		{"long index build", all(noLoad, holds(risk.Share, 1001*ms)), fail, "any writes"},
		{"concurrent index build", all(noLoad, holds(risk.ShareUpdateExclusive, 1001*ms)), unknown, "no load to judge"},
		{"short lock", all(noLoad, holds(risk.AccessExclusive, 1000*ms)), unknown, "no load to judge"},
		{"new table", all(noLoad, createsTable, holds(risk.AccessExclusive, 1001*ms)), unknown, "no load to judge"},
	})
}
