package risk_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/risk"
)

var monday = time.Date(2026, 11, 23, 10, 20, 0, 0, time.UTC)

// shop is a catalog of one table with an index and a view, and an outlook in which it grows by a twentieth of today's
// rows a day.
func shop(rows float64) (*risk.Catalog, *risk.Outlook) {
	c := &risk.Catalog{Version: 17, TimeZone: "UTC", Named: map[string]uint32{`"orders"`: 1, `"orders_pkey"`: 2},
		TypeNames: map[string]uint32{`"pg_catalog"."int8"`: 20},
		Volatile:  []string{"random"},
		Types:     []risk.Type{{OID: 20, Name: "int8", Kind: "b"}, {OID: 23, Name: "int4", Kind: "b"}},
		Relations: []*risk.Relation{
			{OID: 1, Name: "public.orders", Kind: "r", Persistence: "p",
				Columns: []risk.Column{{Number: 1, Name: "id", Type: 23}, {Number: 2, Name: "state", Type: 23}},
				Indexes: []risk.Index{{OID: 2, Name: "public.orders_pkey", Columns: []int16{1}, Uses: []int16{1},
					Unique: true, Primary: true, Valid: true, Whole: true}},
				Views: []risk.ViewUse{{OID: 3, Column: 1}}},
			{OID: 3, Name: "public.open", Kind: "v"}}}
	c.Relations = append(c.Relations, &risk.Relation{OID: 2, Name: "public.orders_pkey", Kind: "i", Table: c.Relations[0]})
	t := risk.Table{Rows: rows, Heap: 100 * rows, Index: 20 * rows}
	for d := range 365 {
		r := rows * (1 + 0.05*float64(d+1))
		t.Days = append(t.Days, forecast.Quantiles{P10: r * 0.9, P50: r, P90: r * 1.5})
	}
	return c, &risk.Outlook{Now: monday, Tables: map[string]risk.Table{"public.orders": t}, Rates: risk.DefaultRates,
		FreeConnections: math.NaN(), DiskFree: math.NaN()}
}

// load is a statement that is called so often by day and ten times less at three in the morning.
func load(text string, rate float64) risk.Statement {
	hours := make([]float64, 168)
	for h := range hours {
		hours[h] = rate
		if (h+11)%24 == 3 { // the first is eleven o'clock
			hours[h] = rate / 10
		}
	}
	return risk.Statement{Text: text, Hours: hours}
}

func assess(t testing.TB, sql string, c *risk.Catalog, o *risk.Outlook, day int) []risk.Assessment {
	t.Helper()
	script, err := risk.Parse(sql)
	if err != nil {
		t.Fatal(err)
	}
	steps, err := script.Classify(c)
	if err != nil {
		t.Fatal(err)
	}
	return risk.Assess(steps, c, o, day)
}

//suite:core
func TestDroppingASearchedIndexIsNotSafe(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		query, otherIndex string
		want              risk.Verdict
	}{
		{"SELECT state FROM orders WHERE id = $1", "state, id", risk.Careful},
		{"SELECT * FROM open ORDER BY id LIMIT $1", "state", risk.Careful},
		{"SELECT state FROM orders WHERE id = $1", "id, state", risk.Safe},
		{"CREATE INDEX ON orders (id)", "state", risk.Safe},
		{"SELECT id FROM orders WHERE state = $1", "state", risk.Safe},
	} {
		c, o := shop(100_000)
		orders := c.Relations[0]
		orders.Indexes[0].Definition = "CREATE INDEX ON orders USING btree (id)"
		orders.Indexes = append(orders.Indexes, risk.Index{OID: 4, Valid: true, Whole: true,
			Definition: "CREATE INDEX ON orders USING btree (" + test.otherIndex + ")"})
		o.Rare = []risk.Statement{{Text: test.query}}
		if got := assess(t, "DROP INDEX CONCURRENTLY orders_pkey", c, o, 0)[0]; got.Verdict != test.want {
			t.Errorf("%+v: got %s: %s, want %s", test, got.Verdict, got.Because, test.want)
		}
	}
}

//suite:core
func TestVerdictChangesAsTheTableGrows(t *testing.T) {
	t.Parallel()
	c, o := shop(100_000)
	rewrite := "ALTER TABLE orders ADD COLUMN a float8 DEFAULT random()"
	a := assess(t, rewrite, c, o, 0)[0]
	if a.Verdict != risk.Safe || a.Becomes != risk.Careful || a.ChangesOn.IsZero() || !a.EarlyOn.Before(a.ChangesOn) {
		t.Fatalf("verdict = %s, then %s on %v (early: %v), want safe, then careful",
			a.Verdict, a.Becomes, a.ChangesOn, a.EarlyOn)
	}
	day := int(a.ChangesOn.Sub(monday) / (24 * time.Hour))
	if before, on := assess(t, rewrite, c, o, day-1)[0],
		assess(t, rewrite, c, o, day)[0]; before.Verdict != risk.Safe || on.Verdict != risk.Careful {
		t.Errorf("verdict = %s on the day before and %s on the day, want safe and careful", before.Verdict, on.Verdict)
	}
	if b := assess(t, "ALTER TABLE orders ADD COLUMN a int", c, o, 300)[0]; b.Verdict != risk.Safe ||
		!b.ChangesOn.IsZero() {
		t.Errorf("a change of the catalog is %s, and changes on %v, want safe without a date", b.Verdict, b.ChangesOn)
	}
}

//suite:core
func TestVerdictDependsOnConflictingLoad(t *testing.T) {
	t.Parallel()
	c, o := shop(50_000_000)
	o.Statements = []risk.Statement{load("SELECT * FROM orders WHERE id = $1", 200),
		load("UPDATE public.orders SET state = $1", 20), load("SELECT 1 FROM open", 2),
		load("SELECT 1 FROM customers", 500)}
	o.FreeConnections = 50
	f := assess(t, "ALTER TABLE orders ALTER COLUMN state TYPE bigint", c, o, 0)[0].Findings[0]
	if math.Abs(f.Conflicting-222*(1-0.9/24)) > 1e-6 {
		t.Errorf("%v statements a second conflict with ACCESS EXCLUSIVE, want about 213.7", f.Conflicting)
	}

	if f.BestHour.Hour() != 3 || math.Abs(f.AtBest-22.2) > 1e-6 {
		t.Errorf("the best hour is %v with %v statements a second, want 03:00 with 22.2", f.BestHour, f.AtBest)
	}
	if f.Verdict != risk.Dangerous || !strings.Contains(f.Because, "connections are free") {
		t.Errorf("verdict = %s (%s), want dangerous for lack of connections", f.Verdict, f.Because)
	}

	a := assess(t, "CREATE INDEX ON orders (state)", c, o, 0)[0]
	if f := a.Findings[0]; math.Abs(f.Conflicting-20*(1-0.9/24)) > 1e-6 {
		t.Errorf("%v statements a second conflict with SHARE, want 19.25", f.Conflicting)
	}
	if a := assess(t, "CREATE INDEX CONCURRENTLY ON orders (state)", c, o, 0)[0]; a.Verdict != risk.Safe || a.Disk == 0 {
		t.Errorf("concurrently: %s: %s, %v bytes, want safe and some disk space", a.Verdict, a.Because, a.Disk)
	}
	o.Statements = []risk.Statement{load("SELECT 1 FROM customers", 500)}
	if a := assess(t, "CREATE INDEX ON orders (state)", c, o, 0)[0]; a.Verdict != risk.Careful {
		t.Errorf("verdict for an unused table = %s (%s), want careful", a.Verdict, a.Because)
	}
}

//suite:core
func TestStatementsThatAChangeBreaksAreReported(t *testing.T) {
	t.Parallel()
	c, o := shop(1000)
	o.Statements = []risk.Statement{load("UPDATE orders SET state = $1 WHERE id = $2", 3),
		load("SELECT id FROM orders", 1)}
	for sql, want := range map[string]struct {
		verdict risk.Verdict
		broken  int
	}{
		"ALTER TABLE orders ENABLE ROW LEVEL SECURITY":                            {risk.Careful, 2},
		"CREATE PUBLICATION p FOR TABLE orders WHERE (state = 1)":                 {risk.Careful, 2},
		"CREATE PUBLICATION p FOR TABLE orders (state)":                           {risk.Careful, 2},
		"CREATE PUBLICATION p FOR TABLE orders (state) WITH (publish = 'insert')": {risk.Safe, 0},
		"ALTER TABLE orders FORCE ROW LEVEL SECURITY":                             {risk.Careful, 2},
		"DROP POLICY own ON orders":                                               {risk.Careful, 2},
		"CREATE PUBLICATION p FOR TABLE orders (id, state)":                       {risk.Safe, 0},
		"CREATE PUBLICATION p FOR TABLES IN SCHEMA public":                        {risk.Careful, 0},
		"ALTER TABLE orders RENAME COLUMN state TO status":                        {risk.Dangerous, 1},
		"ALTER TABLE orders RENAME TO purchases":                                  {risk.Dangerous, 2},
		"ALTER TABLE orders DROP COLUMN id":                                       {risk.Fails, 2},
		"ALTER TABLE orders DROP COLUMN id CASCADE":                               {risk.Dangerous, 2},
	} {
		if a := assess(t, sql, c, o, 0)[0]; a.Verdict != want.verdict || len(a.Broken) != want.broken {
			t.Errorf("%s: %s, %q, want %s and %d broken statements",
				sql, a.Verdict, a.Broken, want.verdict, want.broken)
		}
	}

	c.TypeNames[`"pg_catalog"."varchar"`], c.Types = 1043, append(c.Types, risk.Type{OID: 1043, Name: "varchar"})
	orders := c.Relations[0]
	orders.Columns = append(orders.Columns, risk.Column{Number: 3, Name: "note", Type: 1043, Mod: 4 + 20})
	changes := []string{"ALTER TABLE orders ADD COLUMN a int", "ALTER TABLE orders ALTER note TYPE varchar(40)"}
	for _, sql := range changes {
		if notes := assess(t, sql, c, o, 0)[0].Notes; len(notes) > 0 {
			t.Errorf("%s: notes without a SELECT * = %q, want none", sql, notes)
		}
	}

	o.Statements = append(o.Statements, load("SELECT * FROM orders", 1))
	for _, sql := range changes {
		notes := assess(t, sql, c, o, 0)[0].Notes
		if len(notes) != 1 || !strings.Contains(notes[0], "cached plan must not change result type") {
			t.Errorf("%s: notes with a SELECT * = %q, want one about cached plans", sql, notes)
		}
	}
}

func TestUnratedIndexMethodsHaveUnknownDuration(t *testing.T) {
	t.Parallel()
	c, o := shop(10_000)
	for sql, want := range map[string]risk.Verdict{
		"CREATE INDEX ON orders USING gin (state)":                                           risk.Careful,
		"CREATE INDEX ON orders USING brin (state)":                                          risk.Safe,
		"CREATE INDEX CONCURRENTLY ON orders USING gin (state)":                              risk.Safe,
		"ALTER TABLE orders ADD a int; CREATE INDEX ON orders USING gin (state)":             risk.Careful,
		"BEGIN; ALTER TABLE orders ADD a int; COMMIT; CREATE INDEX ON orders USING gin (id)": risk.Safe,
	} {
		a := assess(t, sql, c, o, 0)[0]
		if unknown := math.IsNaN(a.Findings[0].Hold.P50); a.Verdict != want || unknown != (want == risk.Careful) {
			t.Errorf("%s: %s: %s, %v, want %s, with an unknown duration only if careful",
				sql, a.Verdict, a.Because, a.Findings[0].Hold, want)
		}
	}

	orders := c.Relations[0]
	orders.Indexes[0].Definition = "CREATE INDEX i ON public.orders USING gist (state)"
	if a := assess(t, "VACUUM FULL orders", c, o, 0)[0]; a.Verdict != risk.Careful {
		t.Errorf("verdict for a rewrite with a GiST index = %s (%s), want careful", a.Verdict, a.Because)
	}
	_, small := shop(1000)
	if a := assess(t, "CREATE INDEX ON orders USING gin (state)", c, small, 0)[0]; a.Verdict != risk.Safe {
		t.Errorf("verdict for a small table = %s (%s), want safe", a.Verdict, a.Because)
	}
}

//suite:core
func TestNewlyRequiredColumnBreaksInsertsThatOmitIt(t *testing.T) {
	t.Parallel()
	c, o := shop(1000)
	listed, unlisted := load("INSERT INTO orders (id) VALUES ($1)", 1), load("INSERT INTO orders VALUES ($1, $2)", 1)
	for _, test := range []struct {
		column  string
		added   bool
		load    []risk.Statement
		verdict risk.Verdict
	}{
		{"rank", true, nil, risk.Careful},
		{"rank", true, []risk.Statement{unlisted}, risk.Dangerous},
		{"state", false, []risk.Statement{unlisted}, risk.Safe},
		{"state", false, []risk.Statement{unlisted, listed}, risk.Dangerous},
		{"id", false, []risk.Statement{unlisted, listed}, risk.Safe},
	} {
		o.Statements = test.load
		step := risk.Step{Breaks: []risk.Break{{Relation: c.Relations[0], Omitted: test.column, Certain: test.added}}}
		if a := risk.Assess([]risk.Step{step}, c, o, 0)[0]; a.Verdict != test.verdict {
			t.Errorf("%+v: %s: %s, want %s", test, a.Verdict, a.Because, test.verdict)
		}
	}
}

func TestRenameSuggestsAViewWithTheSamePrivileges(t *testing.T) {
	t.Parallel()
	c, o := shop(1000)
	c.Relations[0].Grants = []risk.Grant{{What: "SELECT", Whom: "clerk"}}
	const renamed = "BEGIN; ALTER TABLE orders RENAME TO sales; CREATE VIEW orders WITH (security_invoker = true) AS " +
		"SELECT * FROM sales; GRANT SELECT ON orders TO clerk; COMMIT;"
	for version, want := range map[int]string{15: renamed, 14: ""} { // 14 would read the table as the view's owner
		c.Version = version
		a := assess(t, "ALTER TABLE orders RENAME TO sales", c, o, 0)[0]
		if got, _, _ := strings.Cut(strings.Join(a.Safer, "\n"), " --"); got != want {
			t.Errorf("PostgreSQL %d: safer script = %q, want %q", version, got, want)
		}
	}
}

// Such a script would fail like the statement, or make clients fill the wrong columns.
//
//suite:core
func TestUnusableSaferScriptsAreOmitted(t *testing.T) {
	t.Parallel()
	c, o := shop(1000)
	orders, steps := c.Relations[0], []string{"first", "second"}
	listed, unlisted := load("INSERT INTO orders (id) VALUES ($1)", 1), load("INSERT INTO orders VALUES ($1, $2)", 1)
	for _, test := range []struct {
		step risk.Step
		load risk.Statement
		want int
	}{
		{risk.Step{}, unlisted, 2},
		{risk.Step{Fails: "a value is too long"}, listed, 0},
		{risk.Step{Fails: "there is an invalid index", Remedy: true}, listed, 2},
		{risk.Step{Last: orders}, listed, 2},
		{risk.Step{Last: orders}, unlisted, 0},
	} {
		test.step.Safer, o.Statements = steps, []risk.Statement{test.load}
		if a := risk.Assess([]risk.Step{test.step}, c, o, 0)[0]; len(a.Safer) != test.want {
			t.Errorf("%+v, %s: %q, want %d safer statements", test.step, test.load.Text, a.Safer, test.want)
		}
	}

	o.Statements = nil
	for sql, last := range map[string]bool{"ALTER TABLE orders ALTER state TYPE bigint": false,
		"ALTER TABLE orders ALTER id TYPE bigint": true} {
		orders.Views, orders.Indexes = nil, nil
		if a := assess(t, sql, c, o, 0)[0]; len(a.Safer) == 0 || (a.Last != nil) != last {
			t.Errorf("%s makes the column the last: %v, %q, want %v and a safer script",
				sql, a.Last != nil, a.Safer, last)
		}
	}
}

//suite:core
func TestLocksAreHeldToCommit(t *testing.T) {
	t.Parallel()
	c, o := shop(20_000_000)
	add, index := "ALTER TABLE orders ADD COLUMN a int", "CREATE INDEX ON orders (state)"
	alone := assess(t, add, c, o, 0)[0]
	if alone.Verdict != risk.Safe {
		t.Fatalf("verdict of ADD COLUMN alone = %s (%s), want safe", alone.Verdict, alone.Because)
	}
	build := assess(t, index, c, o, 0)[0].Findings[0].Hold.P50
	for _, script := range []string{add + "; " + index, "BEGIN; " + add + "; SAVEPOINT s; " + index +
		"; COMMIT; " + add} {
		a := assess(t, script, c, o, 0)[0]
		if a.Verdict != risk.Dangerous || a.Findings[0].Hold.P50 < build {
			t.Errorf("%s: %s, held %v s, want dangerous and at least %v s",
				script, a.Verdict, a.Findings[0].Hold.P50, build)
		}
	}
	if after := assess(t, "BEGIN; "+add+"; COMMIT; "+index, c, o, 0)[0]; after.Verdict != risk.Safe {
		t.Errorf("verdict with a commit before the build = %s (%s), want safe", after.Verdict, after.Because)
	}
}

//suite:core
func TestLockWaitsAndDiskSpaceAffectTheVerdict(t *testing.T) {
	t.Parallel()
	c, o := shop(10_000)
	orders := o.Tables["public.orders"]
	orders.Readers.Mean = 45
	o.Tables["public.orders"] = orders
	if a := assess(t, "ALTER TABLE orders ADD COLUMN a int", c, o, 0)[0]; a.Verdict != risk.Dangerous ||
		a.Findings[0].Wait != 45 {
		t.Errorf("behind long reports: %s: %s, want dangerous with a wait of 45 s", a.Verdict, a.Because)
	}
	if a := assess(t, "CREATE INDEX ON orders (state)", c, o, 0)[0]; a.Verdict != risk.Safe {
		t.Errorf("verdict of a SHARE lock beside long reports = %s (%s), want safe", a.Verdict, a.Because)
	}

	for sql, want := range map[string]risk.Verdict{
		"REINDEX INDEX orders_pkey":                                                                                risk.Dangerous, // planning looks at every index
		"SET lock_timeout = '2s'; ALTER TABLE orders ADD a int":                                                    risk.Careful,
		"SET lock_timeout = 500; ALTER TABLE orders ADD a int":                                                     risk.Careful,
		"BEGIN; SET LOCAL lock_timeout = '2s'; ALTER TABLE orders ADD a int; COMMIT":                               risk.Careful,
		"BEGIN; SET LOCAL lock_timeout = '2s'; ALTER TABLE orders ADD a int; COMMIT; ALTER TABLE orders ADD b int": risk.Dangerous,
		"SET lock_timeout = '1min'; ALTER TABLE orders ADD a int":                                                  risk.Dangerous,
		"SET lock_timeout = '2s'; RESET ALL; ALTER TABLE orders ADD a int":                                         risk.Dangerous,
	} {
		if a := assess(t, sql, c, o, 0); a[len(a)-1].Verdict != want {
			t.Errorf("behind long reports, %s: %s: %s, want %s", sql, a[len(a)-1].Verdict, a[len(a)-1].Because, want)
		}
	}

	o.Tables["public.orders"] = risk.Table{Readers: orders.Readers, Unsized: true}
	if a := assess(t, "SET lock_timeout = '2s'; CREATE INDEX ON orders (state)", c, o, 0)[0]; a.Verdict != risk.Careful ||
		!strings.Contains(a.Because, "size") {
		t.Errorf("verdict for an unknown size = %s (%s), want careful because of the size", a.Verdict, a.Because)
	}
	orders.Readers.Mean = 0
	o.Tables["public.orders"] = orders
	o.DiskFree = 1000
	if a := assess(t, "VACUUM FULL orders", c, o, 0)[0]; a.Verdict != risk.Dangerous ||
		!strings.Contains(a.Because, "disk") || a.ReplicaLag <= 0 {
		t.Errorf("verdict with a full disk = %s (%s), want dangerous because of the disk, and replica lag",
			a.Verdict, a.Because)
	}
}

func TestVerdictChangesWithTheLoad(t *testing.T) {
	t.Parallel()
	sql := "CREATE INDEX ON orders (state)"
	follow := func(rate, perDay float64) *risk.Outlook {
		_, o := shop(3_000_000)
		orders := o.Tables["public.orders"]
		orders.Days = nil
		o.Tables["public.orders"] = orders
		o.Statements = []risk.Statement{load("UPDATE orders SET state = $1", rate)}
		for d := range 365 {
			f := max(0, 1+perDay*float64(d+1))
			o.Load = append(o.Load, forecast.Quantiles{P10: 0.9 * f, P50: f, P90: 1.2 * f})
		}
		return o
	}

	c, _ := shop(3_000_000)
	o := follow(20, 1.0/365)
	now := assess(t, sql, c, o, 0)[0]
	o.FreeConnections = 1.5 * now.Findings[0].Queued
	now = assess(t, sql, c, o, 0)[0]
	if now.Verdict != risk.Careful || now.Becomes != risk.Dangerous ||
		math.Abs(now.ChangesOn.Sub(monday).Hours()/24-183) > 2 || !now.EarlyOn.Before(now.ChangesOn) {
		t.Errorf("verdict with a rising load = %s, then %s on %v (early: %v), want careful, then dangerous in 183 days",
			now.Verdict, now.Becomes, now.ChangesOn, now.EarlyOn)
	}

	then := assess(t, sql, c, o, 365)[0]
	if f := then.Findings[0]; then.Verdict != risk.Dangerous ||
		math.Abs(f.Conflicting/now.Findings[0].Conflicting-2) > 1e-9 ||
		math.Abs(f.AtBest/now.Findings[0].AtBest-2) > 1e-9 {
		t.Errorf("in a year: %s, %v statements/s, want dangerous and twice %v",
			then.Verdict, f.Conflicting, now.Findings[0].Conflicting)
	}

	o = follow(20, -1.0/100)
	o.FreeConnections = now.Findings[0].Queued / 2
	if a := assess(t, sql, c, o, 0)[0]; a.Verdict != risk.Dangerous || a.Becomes != risk.Careful ||
		math.Abs(a.ChangesOn.Sub(monday).Hours()/24-50) > 2 {
		t.Errorf("verdict with a falling load = %s, then %s on %v, want dangerous, then careful in 50 days",
			a.Verdict, a.Becomes, a.ChangesOn)
	}
	o.FreeConnections = math.NaN()
	if a := assess(t, "ALTER TABLE orders RENAME COLUMN state TO status", c, follow(20, 1.0/365),
		365)[0]; math.Abs(a.BrokenRate/(40*(1-0.9/24))-1) > 1e-9 {
		t.Errorf("%v broken statements a second, want 38.5", a.BrokenRate)
	}
}

// The load is lowest at three, when a report locks the table, and slightly higher at four.
func TestBestHourAvoidsLongLocks(t *testing.T) {
	t.Parallel()
	c, o := shop(100_000)
	o.Statements = []risk.Statement{load("SELECT * FROM orders", 100)}
	for h := range o.Statements[0].Hours {
		if (h+11)%24 == 4 {
			o.Statements[0].Hours[h] = 20
		}
	}

	best := func() risk.Finding {
		return assess(t, "ALTER TABLE orders ADD COLUMN a int", c, o, 0)[0].Findings[0]
	}
	if f := best(); f.BestHour.Hour() != 3 {
		t.Errorf("by load alone the best hour is %v, want 03:00", f.BestHour)
	}

	orders := o.Tables["public.orders"]
	orders.Readers = risk.Wait{Mean: 30, Hours: make([]float64, 168)}
	for h := range orders.Readers.Hours {
		if (h+11)%24 < 4 {
			orders.Readers.Hours[h] = 180
		}
	}

	o.Tables["public.orders"] = orders
	if f := best(); f.BestHour.Hour() != 4 || f.AtBest != 20 || f.QueuedBest >= f.Queued || f.Wait != 30 {
		t.Errorf("finding = %+v, want the best hour at 04:00 with 20 statements/s, and a mean wait of 30 s", f)
	}
	clear(o.Statements[0].Hours)
	if f := best(); f.BestHour.Hour() != 11 || f.QueuedBest != 0 {
		t.Errorf("best hour without load = %v, want 11:00, the first without a wait", f.BestHour)
	}
}

func assessLongScript(t testing.TB, statements int) {
	c, o := shop(1e6)
	o.Statements = []risk.Statement{load("UPDATE orders SET state = $1", 20)}
	found := assess(t, strings.Repeat("ALTER TABLE orders ADD COLUMN IF NOT EXISTS a int; ", statements), c, o, 1)
	if len(found) != statements {
		t.Errorf("assessed %d statements, want %d", len(found), statements)
	}
}

// The test is not parallel, because AllocsPerRun counts the allocations of the whole process.
func TestAllocationsGrowLinearlyWithScript(t *testing.T) {
	short := testing.AllocsPerRun(1, func() { assessLongScript(t, 100) })
	long := testing.AllocsPerRun(1, func() { assessLongScript(t, 1000) })
	if long > 15*short {
		t.Errorf("allocations = %.0f for 100 statements and %.0f for 1000, want at most 15 times as many", short, long)
	}
}

func BenchmarkLongScript(b *testing.B) {
	for b.Loop() {
		assessLongScript(b, 3000)
	}
}

// TestSaferWayQuotesKeyWords suggests valid SQL for a column whose name is a key word that is not fully reserved.
func TestSaferWayQuotesKeyWords(t *testing.T) {
	t.Parallel()
	c, o := shop(1e8)
	c.Relations[0].Columns[1].Name = "left"
	safer := strings.Join(assess(t, `ALTER TABLE orders ALTER "left" SET NOT NULL`, c, o, 0)[0].Safer, "\n")
	if _, err := risk.Parse(safer); err != nil || !strings.Contains(safer, `CHECK ("left" IS NOT NULL)`) {
		t.Errorf("safer script = %s, %v, want valid SQL with the column quoted", safer, err)
	}
}
