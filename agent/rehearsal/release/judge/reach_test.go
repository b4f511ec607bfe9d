package judge

import (
	"testing"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/workload"
)

func adds(objects ...catalog.Object) edit {
	return func(r *Record) { r.Schema = facts.Schema{Added: objects} }
}

func removes(objects ...catalog.Object) edit {
	return func(r *Record) { r.Schema = facts.Schema{Before: objects, Removed: objects} }
}

func TestPoorReplayMattersOnlyIfTheChangeCanAffectTheStatement(t *testing.T) {
	t.Parallel()
	skipped := func(text string) edit {
		return all(skips(workload.Statement{Measured: true, Time: 200}), func(r *Record) { r.Queries[1] = facts.ParseQuery(text) })
	}
	function := catalog.Object{Signature: catalog.Signature{Kind: "function", Name: "public.f()"}}
	hasFunction := func(r *Record) { r.Schema.Before = []catalog.Object{function} }
	isTriggerOf := func(table string) edit { return func(r *Record) { r.Owners = Owners{"f": {table}} } }
	findsFewRows := func(r *Record) { r.Projection.Statements[0].Rows = 11 }
	alwaysFails := all(callsBefore(4, failure("22012")), callsAfter(4, failure("22012")))
	isOnlyPlanned := func(r *Record) {
		r.Before[0].Calls = []workload.Outcome{{TimedOut: true}}
		r.Compared[0].After.Calls = nil
	}

	checkVerdicts(t, Script, []verdictCase{
		{"skipped on the same table", skipped("TABLE orders"), unknown, "was not run"},
		{"skipped on another table", skipped("TABLE users"), pass, "judged 1 of 2"},
		{"skipped without a table", skipped("SELECT $1 + $2"), pass, "judged 1 of 2"},
		{"skipped with a function", all(skipped("SELECT f()"), hasFunction), unknown, "was not run"},
		{"skipped procedure", skipped("CALL p()"), unknown, "was not run"},
		{"rare procedure beside statements on other tables", all(skipped("CALL p()"), statementText("TABLE users"),
			func(r *Record) { r.Projection.Statements[1].Time = 1e-6 }), pass, "Not checked"},
		{"truncated insert into the same table", skipped("INSERT INTO orders VALUES ($1), ($2 ..."), unknown, "was not run"},
		{"truncated insert into another table", skipped("INSERT INTO users VALUES (now(), $1), (now( ..."), pass, "judged 1 of 2"},
		{"a function changes", all(skipped("TABLE users"), removes(function)), unknown, "was not run"},
		{"a new function", all(skipped("TABLE users"), adds(function)), pass, ""},
		{"its trigger's function", all(skipped("TABLE users"), removes(function), isTriggerOf("users")), unknown, "was not run"},
		{"another trigger's function", all(skipped("TABLE users"), removes(function), isTriggerOf("items")), pass, ""},
		{"a role's settings", all(skipped("TABLE users"), onlyStep("ALTER ROLE web SET work_mem = 64")), unknown, "was not run"},

		{"few rows and a new constraint", findsFewRows, unknown, "above all " + updateSQL},
		{"few rows and a new column", all(findsFewRows, adds(onOrders("column"))), pass, ""},
		{"few rows and a dropped index", all(findsFewRows, removes(onOrders("index"))), unknown, "above all"},
		{"few deletions and a new foreign key", all(findsFewRows, adds(), statementText("DELETE FROM orders"),
			func(r *Record) { r.Steps[0].Facts.Referenced["orders"] = true }), unknown, "above all"},
		{"few rows of another table", all(findsFewRows, statementText("TABLE users")), pass, ""},
		{"always fails, and a new index", all(alwaysFails, adds(onOrders("index"))), pass, "judged 0 of 1"},
		{"timed out, and a new column", all(isOnlyPlanned, adds(onOrders("column"))), pass, "judged 0 of 1"},
		{"timed out, and a new trigger", all(isOnlyPlanned, adds(onOrders("trigger"))), unknown, "before the migration too"},
	})
}

func TestTimingMattersOnlyIfTheChangeCanAffectIt(t *testing.T) {
	t.Parallel()
	slow := callsAfter(4, workload.Outcome{Rows: 1, Time: time.Second})
	reads := statementText("TABLE orders")
	backfills := func(r *Record) { r.Changed = []TableChange{{Name: "orders", Written: true}} }

	checkVerdicts(t, Script, []verdictCase{
		{"new trigger", all(slow, adds(onOrders("trigger"))), fail, "it takes"},
		{"new column", all(slow, adds(onOrders("column"))), pass, ""},
		{"new index and a write", all(slow, adds(onOrders("index"))), fail, "it takes"},
		{"new index and a read", all(slow, reads, adds(onOrders("index"))), pass, ""},
		{"backfill", all(slow, reads, adds(), backfills), fail, "it takes"},
		{"another table", all(slow, statementText("TABLE users")), pass, ""},
		{"another table on a saturated host", all(slow, statementText("TABLE users"), saturated), pass, ""},
	})
}
