package load

import (
	"testing"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
)

func TestLoadVerdictIsUnknownIfADifferenceExplainsIt(t *testing.T) {
	t.Parallel()
	const pass, fail, unknown = rehearsal.Pass, rehearsal.Fail, rehearsal.Unknown
	for _, c := range []struct {
		kind                  difference.Kind
		table, measured, want string
	}{
		{difference.OutdatedSchema, "orders", pass, unknown},
		{difference.OutdatedSchema, "orders", fail, unknown},
		{difference.OutdatedSchema, "unused", pass, pass},
		{difference.Excluded, "orders", pass, unknown},
		{difference.Excluded, "orders", fail, fail},
		{difference.Excluded, "rare", pass, pass},
		{difference.Omitted, "orders", fail, unknown},
		{difference.Generated, "orders", pass, pass},
	} {
		report := rehearsal.Report{Verdict: c.measured, Statements: []rehearsal.Statement{{Calls: 100},
			{Text: "TABLE a_view", Plan: "Seq Scan on orders", Calls: 95}, {Text: "TABLE rare", Calls: 5}}}
		questionVerdict(&report, difference.Record{{Kind: c.kind, Table: "public." + c.table}})
		if report.Verdict != c.want {
			t.Errorf("%s with %s of %s = %s, want %s", c.measured, c.kind, c.table, report.Verdict, c.want)
		}
	}
}
