package judge

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/forecast/risk"
)

func withoutEvidence(r *Record) { r.Activity = activity.Record{} }

func tableObject(name string, oid uint32) catalog.Object {
	return catalog.Object{Signature: catalog.Signature{Kind: "table", Name: "public." + name, Table: "public." + name, OID: oid},
		Relation: "public." + name, RelationName: name}
}

func columnObject(table string, oid uint32, name string) catalog.Object {
	o := tableObject(table, oid)
	o.Kind = "column"
	o.Name += "." + name
	o.Column = name
	return o
}

// The simulated application has these tables, each with the columns a, b and c. The migration changes the first one.
var simulatedTables = []string{"orders", "users", "events"}

// simulatedStatement reads or assigns one column of one row.
type simulatedStatement struct {
	table, column string
	isWrite       bool
	calls         float64
	isHidden      bool
	isUnreplayed  bool // its calls fail before the migration too
}

func (s simulatedStatement) text() string {
	if s.isWrite {
		return fmt.Sprintf("UPDATE %s SET %s = $1 WHERE id = $2", s.table, s.column)
	}
	return fmt.Sprintf("SELECT %s FROM %s WHERE id = $1", s.column, s.table)
}

func oidOf(table string) uint32 { return ordersOID + uint32(slices.Index(simulatedTables, table)) }

// simulatedMigration knows which statements on orders it hurts.
type simulatedMigration struct {
	name  string
	edit  edit
	hurts func(simulatedStatement) bool
}

var simulatedMigrations = []simulatedMigration{
	{"new column", all(), func(simulatedStatement) bool { return false }},
	{"exclusive lock", holds(risk.AccessExclusive, time.Minute), func(simulatedStatement) bool { return true }},
	{"share lock", holds(risk.Share, time.Minute), func(s simulatedStatement) bool { return s.isWrite }},
	{"row locks", all(holds(risk.RowExclusive, time.Minute), func(r *Record) { r.Holds[0].Rows = 1000 }),
		func(s simulatedStatement) bool { return s.isWrite }},
	{"dropped column", func(r *Record) {
		r.Schema.Removed = []catalog.Object{columnObject("orders", ordersOID, "a")}
		for i, c := range r.Compared {
			if r.Queries[i].Names["orders"] && r.Queries[i].Names["a"] {
				c.After.Rejected = failure("42703").Err
			}
		}
	}, func(s simulatedStatement) bool { return s.column == "a" }},
	{"lost values", func(r *Record) {
		r.Changed = []TableChange{{Schema: "public", Name: "orders", OIDs: []uint32{ordersOID}, Losses: []Loss{{Emptied, "a", 5}}}}
	}, func(s simulatedStatement) bool { return s.column == "a" && !s.isWrite }},
}

// simulate returns the record of a test. The counters show the work of all statements, also of the hidden ones.
func simulate(t *testing.T, statements []simulatedStatement, m simulatedMigration) Record {
	r := healthyRecord(Script)
	r.Schema = facts.Schema{}
	r.Queries = nil
	r.Before = map[int]*workload.Probe{}
	r.Compared = map[int]*Comparison{}

	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	r.Activity = activity.Record{Earlier: activity.Reading{At: start}, Now: activity.Reading{At: start.Add(time.Hour)}}
	for _, table := range simulatedTables {
		r.Schema.Before = append(r.Schema.Before, tableObject(table, oidOf(table)))
		counted := catalog.Activity{OID: oidOf(table), Relation: "public." + table, Schema: "public", Name: table}
		for _, s := range statements {
			if s.table == table {
				counted.Scans += s.calls
			}
			if s.table == table && s.isWrite {
				counted.Updates += s.calls
			}
		}
		r.Activity.Now.Relations = append(r.Activity.Now.Relations, counted)
	}

	known := slices.DeleteFunc(slices.Clone(statements), func(s simulatedStatement) bool { return s.isHidden })
	for i, s := range known {
		r.Activity.Now.Usage = append(r.Activity.Now.Usage,
			forecast.RoleUsage{Fingerprint: fmt.Sprintf("%03d", i), Text: s.text(), Calls: s.calls, Rows: s.calls, Ms: s.calls, Readings: 9})
		r.Queries = append(r.Queries, facts.ParseQuery(s.text()))
		r.Before[i] = simulateCalls(i, s)
		r.Compared[i] = &Comparison{Before: r.Before[i], After: simulateCalls(i, s),
			Uses: []workload.Use{{OID: oidOf(s.table), Relation: "public." + s.table, Column: s.column, Read: !s.isWrite}}}
	}

	source := rehearsal.Source{Usage: func() []forecast.RoleUsage { return r.Activity.Now.Usage }}
	runner := &rehearsal.Runner{Options: rehearsal.Options{Now: time.Now}}
	var err error
	if r.Projection, err = load.Project(t.Context(), runner, source, start, load.Options{Projected: true}, true); err != nil {
		t.Fatal(err)
	}
	r.Projection.AddRare()
	m.edit(&r)
	return r
}

func simulateCalls(index int, s simulatedStatement) *workload.Probe {
	p := healthyProbe()
	p.Index = index
	p.Text = s.text()
	p.Counters = map[string]catalog.Counters{"public." + s.table: {Scans: 1}}
	p.Locks = []workload.RelationLock{{OID: oidOf(s.table), Mode: "AccessShareLock", Rows: 1000}}
	if s.isWrite {
		p.Locks[0].Mode = "RowExclusiveLock"
	}
	if s.isUnreplayed {
		p.Calls = slices.Repeat([]workload.Outcome{failure("22012")}, len(p.Calls))
	}
	return p
}

func randomStatement(random *rand.Rand, tables []string) simulatedStatement {
	return simulatedStatement{table: tables[random.IntN(len(tables))], column: []string{"a", "b", "c"}[random.IntN(3)],
		isWrite: random.IntN(3) == 0, calls: float64(200 + random.IntN(5000))}
}

// forEachSimulation calls check with random applications, each with every migration.
func forEachSimulation(check func(*rand.Rand, []simulatedStatement, simulatedMigration)) {
	for seed := range uint64(100) {
		for _, m := range simulatedMigrations {
			random := rand.New(rand.NewPCG(seed, 0))
			statements := make([]simulatedStatement, 1+random.IntN(6))
			for i := range statements {
				statements[i] = randomStatement(random, simulatedTables)
				statements[i].isHidden = random.IntN(3) == 0
			}
			check(random, statements, m)
		}
	}
}

func TestStatementOnAnotherTableNeverChangesTheVerdict(t *testing.T) {
	t.Parallel()
	forEachSimulation(func(random *rand.Rand, statements []simulatedStatement, m simulatedMigration) {
		added := randomStatement(random, simulatedTables[1:])
		added.calls *= 100
		added.isUnreplayed = random.IntN(2) == 0

		for _, knows := range []edit{all(), withoutEvidence} {
			before := simulate(t, statements, m)
			after := simulate(t, append(statements, added), m)
			knows(&before)
			knows(&after)
			if want, got := Decide(before, limits), Decide(after, limits); got.Verdict != want.Verdict {
				t.Fatalf("%s on %+v: with %+v, got %s, want %s", m.name, statements, added, got.Reason, want.Reason)
			}
		}
	})
}

func TestHidingStatementsNeverTurnsAHarmIntoAPass(t *testing.T) {
	t.Parallel()
	forEachSimulation(func(_ *rand.Rand, statements []simulatedStatement, m simulatedMigration) {
		isHarmful := slices.ContainsFunc(statements, func(s simulatedStatement) bool { return s.table == "orders" && m.hurts(s) })
		isHarmful = isHarmful || m.name == "lost values" // whether or not anything reads them
		isKnown := !slices.ContainsFunc(statements, func(s simulatedStatement) bool { return s.table == "orders" && s.isHidden })

		got := Decide(simulate(t, statements, m), limits)
		if isHarmful && got.Verdict == pass || !isHarmful && isKnown && got.Verdict != pass {
			t.Fatalf("%s on %+v: got %s: %s, but harmful = %v", m.name, statements, got.Verdict, got.Reason, isHarmful)
		}
	})
}

func TestIdentifiersOfRelease04StillDismissTheirFindings(t *testing.T) {
	t.Parallel()
	hidden := []simulatedStatement{{table: "orders", column: "a", calls: 1000, isHidden: true}}
	for i, text := range map[int]string{1: "locks public.orders for longer than max_block",
		4: "drops or changes column public.orders.a"} {
		record := simulate(t, hidden, simulatedMigrations[i])
		before := Decide(record, limits)
		record.Dismissed = []string{dismiss.ID(text)}
		if after := Decide(record, limits); before.Verdict == pass || after.Verdict != pass {
			t.Errorf("%s: got %s, and %s with its identifier; want a pass only with it", text, before.Verdict, after.Reason)
		}
	}
}

func TestNoIdentifierDismissesALoss(t *testing.T) {
	t.Parallel()
	record := simulate(t, []simulatedStatement{{table: "users", column: "a", calls: 1000}}, simulatedMigrations[5])
	record.Dismissed = []string{dismiss.ID("loses data of public.orders.a")}
	if got := Decide(record, limits); got.Verdict != fail || got.Findings[0].Dismissal != "" {
		t.Errorf("got %s with the identifier %q, want fail without one", got.Verdict, got.Findings[0].Dismissal)
	}
}

func TestManualHasAnEntryForEachCheck(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../../docs/migrations/verdicts.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range CheckNames() {
		if !strings.Contains(string(manual), "\n### "+name+"\n") {
			t.Errorf("the manual has no entry for check %s", name)
		}
	}
}

func TestParallelPlanExplainsAScanForEachProcess(t *testing.T) {
	t.Parallel()
	for plan, want := range map[string]string{"Seq Scan": unknown, "Gather > Seq Scan": pass} {
		record := simulate(t, []simulatedStatement{{table: "orders", column: "b", calls: 1000}}, simulatedMigrations[4])
		record.Activity.Now.Relations[0].Scans *= 3
		record.Before[0].Plan = plan
		record.Compared[0].After.Plan = plan
		if got := Decide(record, limits); got.Verdict != want {
			t.Errorf("%s: got %s: %s, want %s", plan, got.Verdict, got.Reason, want)
		}
	}
}

func TestStatementsUnderAnotherRoleAreNoEvidenceOnPolicies(t *testing.T) {
	t.Parallel()
	enablesPolicies := adds(onOrders("row security of"))
	usesAnotherRole := func(r *Record) { r.Compared[0].After.RoleUnavailable = "the role cannot log in" }

	checkVerdicts(t, Script, []verdictCase{
		{"own role", enablesPolicies, pass, ""},
		{"another role", all(enablesPolicies, usesAnotherRole), unknown, "own role, because the role cannot log in"},
	})
}

func TestTablesThatWereNotWrittenAreNamedWithTheLimit(t *testing.T) {
	t.Parallel()
	skipsAfter := func(written int) func(*Record) {
		return func(r *Record) {
			r.OwnRows = append(make([]OwnRows, written), OwnRows{Relation: "public.users", IsSkipped: true})
		}
	}

	const cause = "writes to 1 table from public.users on were not tried, because "
	checkVerdicts(t, Script, []verdictCase{
		{"time", skipsAfter(MaxOwnTables - 1), unknown, cause + "those to the other tables took too long"},
		{"number", skipsAfter(MaxOwnTables), unknown, cause + "a test writes to at most 1"},
	})
}

func TestWriteThatWasNotReplayedMayNeedAnySequence(t *testing.T) {
	t.Parallel()
	losesSequence := all(adds(), func(r *Record) {
		r.Projection.Statements[0].Roles = []string{"web"}
		r.LostPrivileges = []Privilege{{Role: "web", Access: "USAGE", Relation: "public.numbers"}}
	})

	checkVerdicts(t, Script, []verdictCase{
		{"replayed write", losesSequence, pass, "which none of its known statements needs"},
		{"write that always fails", all(losesSequence, callsBefore(4, failure("22P02")), callsAfter(4, failure("22P02"))), unknown,
			"loses USAGE on public.numbers, which its statements may need"},
	})
}
