package activity

import (
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast"
)

const (
	orders  = "public.orders"
	lookup  = "SELECT * FROM orders WHERE id = $1"
	join    = "SELECT * FROM customers c JOIN orders o ON o.customer = c.id WHERE c.id = $1"
	list    = "SELECT * FROM customers c JOIN orders o ON o.customer = c.id LIMIT $1"
	cascade = "DELETE FROM customers WHERE id = $1"
	update  = "UPDATE orders SET state = $1 WHERE id = $2"
	insert  = "INSERT INTO orders (id) VALUES ($1)"
)

// reading returns counters in which the table customers shows an application at work.
func reading(at time.Time, counted catalog.Counters, usage ...forecast.RoleUsage) Reading {
	return Reading{At: at, Usage: usage, Relations: []catalog.Activity{
		{OID: 1, Relation: orders, Schema: "public", Name: "orders", Counters: counted},
		{OID: 2, Relation: "public.customers", Schema: "public", Name: "customers", Counters: catalog.Counters{Scans: 1e6}},
		{OID: 3, Relation: "public.orders_1", Schema: "public", Name: "orders_1", Root: 1},
	}}
}

// day returns the record of a day before which nothing has happened. A statement's text is its fingerprint.
func day(counted catalog.Counters, usage ...forecast.RoleUsage) Record {
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	return Record{Earlier: reading(start, catalog.Counters{}), Now: reading(start.Add(fullPeriod), counted, usage...)}
}

// called returns the usage of a statement that handles one row in each call.
func called(text string, calls float64) forecast.RoleUsage {
	return forecast.RoleUsage{Role: "app", Fingerprint: text, Text: text, Calls: calls, Rows: calls, Ms: calls / 100}
}

func TestCountersAreExplainedOnlyByTheWorkOfKnownStatements(t *testing.T) {
	t.Parallel()
	type counters = catalog.Counters
	replays := map[string]Replay{
		join:    {Scans: map[string]float64{orders: 4, "public.customers": 1}},
		list:    {Scans: map[string]float64{orders: 1, "public.customers": 1}, Rows: 100},
		cascade: {Written: map[string]Use{orders: Deletes}},
	}
	lists := called(list, 1000)
	lists.Rows *= 100

	for _, c := range []struct {
		name       string
		record     Record
		use        Use
		isComplete bool
	}{
		{"unused table", day(counters{Scans: 50}), Any, true},
		{"unknown reader", day(counters{Scans: 1000}), Any, false},
		{"unknown reader of a table with a new demand", day(counters{Scans: 1000}), Writes, true},
		{"known reader", day(counters{Scans: 1000}, called(lookup, 1000)), Any, true},
		{"known and unknown reader", day(counters{Scans: 1200}, called(lookup, 1000)), Any, false},
		{"checks of foreign keys", day(counters{Scans: 1000, KeyChecks: 1000}), Any, true},
		{"join", day(counters{Scans: 5000}, called(join, 1000)), Any, true},
		{"join and unknown reader", day(counters{Scans: 7000}, called(join, 1000)), Any, false},
		{"join with many rows", day(counters{Scans: 1000}, lists), Any, true},
		{"join with many rows and unknown reader", day(counters{Scans: 2000}, lists), Any, false},
		{"cascade", day(counters{Deletes: 5000}, called(cascade, 1)), Writes, true},
		{"cascade and unknown insert", day(counters{Inserts: 1}, called(cascade, 1)), Writes, false},
		{"known update", day(counters{Scans: 1000, Updates: 1000}, called(update, 1000)), Any, true},
		{"updates that were reported late", day(counters{Scans: 1002, Updates: 1002}, called(update, 1000)), Updates, true},
		{"ten unknown updates", day(counters{Scans: 1000, Updates: 1010}, called(update, 1000)), Updates, false},
		{"one unknown deletion", day(counters{Deletes: 1}), Deletes, false},
		{"insert beside an unknown reader", day(counters{Scans: 1000, Inserts: 1000}, called(insert, 1000)), Any, false},
		{"truncated insert", day(counters{Inserts: 1000}, called(insert+", ($2), ($3 ...", 1000)), Any, true},
		{"statement that names a partition", day(counters{Scans: 1000}, called("TABLE orders_1", 1000)), Any, true},
		{"statement on another schema", day(counters{Scans: 1000}, called("TABLE old.orders", 1000)), Any, false},
		{"statement without a text", day(counters{Scans: 1000}, called("", 1000)), Any, false},
		{"no counters", Record{}, Any, false},
		{"declared statements", Record{IsDeclared: true}, Any, true},
	} {
		if got := NewAccount(c.record, replays).On(c.use, orders); got.IsComplete != c.isComplete {
			t.Errorf("%s: evidence is complete = %t, want %t: %s", c.name, got.IsComplete, c.isComplete, got.Text)
		}
	}
}

func TestChangeLogExcusesRowsThatWereRolledBack(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		counted    float64
		commits    int64
		isComplete bool
	}{{1100, 1000, true}, {1100, 1001, false}, {2000, 1000, false}} {
		record := day(catalog.Counters{Inserts: c.counted}, called(insert, 1000))
		record.Logged = []forecast.Transactions{{Writes: []string{"insert " + orders}, Count: c.commits}}

		if got := NewAccount(record, nil).On(Inserts, orders); got.IsComplete != c.isComplete {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestAllCountersDecideAfterAResetOrAShortSilence(t *testing.T) {
	t.Parallel()
	used := catalog.Counters{Scans: 5000}

	silentDay := day(used)
	silentDay.Earlier.Relations[0].Counters = used
	if got := NewAccount(silentDay, nil).On(Any, orders); !got.IsComplete {
		t.Errorf("a silent day is no evidence: %s", got.Text)
	}

	silentHour := silentDay
	silentHour.Now.At = silentHour.Earlier.At.Add(time.Hour)
	reset := day(used)
	reset.Earlier.Relations[0].Scans = 9000
	for name, record := range map[string]Record{"silent hour": silentHour, "reset": reset} {
		got := NewAccount(record, nil).On(Any, orders)
		if got.IsComplete || !strings.Contains(got.Text, "since the statistics were reset") {
			t.Errorf("%s: got %+v, want incomplete evidence from all counters", name, got)
		}
	}
}

func TestIdlePrimaryIsNoEvidence(t *testing.T) {
	t.Parallel()
	record := day(catalog.Counters{})
	record.Earlier.Relations[1].Scans = 10
	record.Now.Relations[1].Scans = 20

	if got := NewAccount(record, nil).On(Any, orders); got.IsComplete {
		t.Errorf("evidence is complete: %s", got.Text)
	}
}
