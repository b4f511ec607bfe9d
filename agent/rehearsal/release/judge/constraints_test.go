package judge

import (
	"testing"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
	"foreshadow/forecast/risk"
)

func TestDataErrorsAreJudgedWithDifferences(t *testing.T) {
	t.Parallel()
	has := func(kind difference.Kind, table, column string) edit {
		return func(r *Record) { r.Differences = difference.Record{{Kind: kind, Table: table, Column: column}} }
	}
	violated := func(onInstance bool) edit {
		return func(r *Record) {
			check := risk.RowCheck{Statement: alterSQL, Table: &risk.Relation{Name: "public.orders"}}
			r.Constraints = []Constraint{{RowCheck: check, Violated: true, ViolatedOnInstance: onInstance}}
		}
	}
	reducedTo := func(rows int64) edit {
		return func(r *Record) {
			r.RemovedRows = 10_000 - rows
			r.Reduced = difference.Record{{Kind: difference.NotGrown, Table: "public.orders", Rows: rows, FullRows: 10_000}}
			r.Steps[0].Duration = 600
			r.Holds = []LockHold{{OID: ordersOID, Relation: "public.orders", Mode: risk.Share, Held: 600 * ms}}
		}
	}
	duplicate := aborted("23505", "")
	generated := has(difference.Generated, "public.orders", "")
	sample := has(difference.Sample, "public.orders", "")

	checkVerdicts(t, Script, []verdictCase{
		{"generated rows", all(duplicate, generated), unknown, "without a horizon"},
		{"other table", all(duplicate, has(difference.Generated, "public.order", "")), fail, "23505"},
		{"masked column", all(duplicate, has(difference.Masked, "public.orders", "note")), unknown, "orders.note"},
		{"other column", all(duplicate, has(difference.Masked, "public.orders", "email")), fail, "23505"},
		{"duplicate in a sample", all(duplicate, sample), fail, "23505"},
		{"orphan in a sample", all(aborted("23503", ""), sample), unknown, "23503"},
		{"invalid constant", all(aborted("22P02", ""), generated, func(r *Record) { r.Err.Position = 9 }), fail, "22P02"},
		{"reproduced", all(duplicate, generated, func(r *Record) { r.FailsOnCaptured = true }), fail, "today's rows"},
		{"both violate", all(duplicate, generated, violated(true)), fail, "today's rows"},
		{"only the primary violates", violated(false), fail, "today's rows"},
		{"code may correct the rows", all(violated(false), func(r *Record) {
			r.Steps = append([]Step{{Step: rehearsal.Step{Text: "TABLE orders"}, IsQuery: true}}, r.Steps...)
		}), unknown, "unless the command corrects them"},
		{"blocks at full size", reducedTo(5000), unknown, "CONCURRENTLY"},
		{"brief at full size", reducedTo(9000), pass, "1000 rows were removed"},
		{"repaired by the migration", violated(true), pass, ""},
	})
}
