package release

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/rehearsal"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// Account 7 has 60,000 of the invoices, and each other account 30.
const billingSQL = `SET search_path = public; CREATE ROLE web; SET ROLE foreshadow_approver;
CREATE TABLE accounts AS SELECT i id, 'secret' || i || '@example.org' AS email FROM generate_series(1, 1000) i;
ALTER TABLE accounts ADD PRIMARY KEY (id), ADD UNIQUE (email);
CREATE TABLE invoices AS
  SELECT i id, CASE WHEN i % 3 > 0 THEN 7 ELSE 1 + i / 3 % 1000 END account_id, 1 + i % 997 AS agent_id, 'secret' || i AS reference,
         CASE WHEN i > 89990 THEN 'open' ELSE 'paid' END state, now() + i * interval '1 s' created_at
    FROM generate_series(1, 90000) i;
CREATE TABLE agents AS SELECT i id FROM generate_series(1, 997) i;
ALTER TABLE agents ADD PRIMARY KEY (id);
ALTER TABLE invoices ADD PRIMARY KEY (id), ADD FOREIGN KEY (account_id) REFERENCES accounts ON DELETE CASCADE,
  ADD FOREIGN KEY (agent_id) REFERENCES agents;
CREATE INDEX ON invoices (account_id);
CREATE INDEX ON invoices (id) WHERE state = 'open';
CREATE TABLE visits (id serial PRIMARY KEY, page text NOT NULL);
CREATE FUNCTION count_invoices() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN PERFORM FROM invoices WHERE reference = NEW.page; RETURN NEW; END';
CREATE TRIGGER counts AFTER INSERT ON visits FOR EACH ROW EXECUTE FUNCTION count_invoices();
GRANT ALL ON ALL TABLES IN SCHEMA public TO web;
ANALYZE`

func newBillingRunner(t *testing.T, production ...string) *rehearsal.Runner {
	instance := newTestInstance(t)
	instance.Run("next", billingSQL)
	r := newTestRunner(t, instance)

	var usage []forecast.RoleUsage
	for i, text := range production {
		usage = append(usage, forecast.RoleUsage{Fingerprint: fmt.Sprint(i), Text: text, Calls: 1, Rows: 1, Ms: 20, Role: "web",
			LastCall: time.Now()})
	}
	r.Source = func(string) (rehearsal.Source, error) {
		return rehearsal.Source{SystemID: "1", Usage: func() []forecast.RoleUsage { return usage }}, nil
	}
	return r
}

func runQueries(t *testing.T, r *rehearsal.Runner, script string, params map[string]string) *rehearsal.Report {
	t.Helper()
	params["duration"] = "1ms"
	params["max_block"] = "1 min"
	p, err := Run(t.Context(), r, Request{Instance: "next", Script: script, Params: params})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestNewStatementsGetVerdictCauseAndFix(t *testing.T) {
	t.Parallel()
	r := newBillingRunner(t, "SELECT id FROM invoices WHERE reference = $1 AND agent_id = $2",
		"SELECT id FROM invoices WHERE upper(reference) = $1", "SELECT * FROM invoices")
	const omitted = ""
	cases := []struct{ sql, verdict, want string }{
		{"SELECT id FROM invoices WHERE lower(reference) = $1", rehearsal.Fail,
			"no index serves its condition on lower(reference).*ON public.invoices (lower(reference));"},
		{"SELECT id FROM invoices WHERE account_id = 1 ORDER BY created_at DESC LIMIT 20", rehearsal.Fail,
			"to sort them by created_at.*the busiest key reads 90000 rows.*ON public.invoices (account_id, created_at);"},
		{"SELECT i.id FROM invoices i JOIN accounts a ON a.id = account_id WHERE a.email = 'a@test' ORDER BY reference LIMIT 5",
			rehearsal.Fail, "no index helps.*an ordinary key reads 3.*the busiest key reads 600"},
		{"SELECT count(DISTINCT reference) FROM invoices", rehearsal.Fail, "reads all of invoices.*no index"},
		{"DELETE FROM agents WHERE id = $1", rehearsal.Fail, "invoices_agent_id_fkey has no index.*ON public.invoices (agent_id);"},
		{"INSERT INTO visits (page) VALUES ($1)", rehearsal.Fail, "reads much of invoices in a trigger"},
		{"SELECT note FROM invoices WHERE id = $1", rehearsal.Fail, `is rejected: column "note" does not exist`},
		{"SELECT 1 FROM refunds", rehearsal.Fail, `relation "refunds" does not exist`},
		{"SELEC 1", rehearsal.Fail, "SQLSTATE 42601"},
		{"INSERT INTO orders (id) VALUES ($1) RETURNING id", rehearsal.Fail, `null value in column "state"`},
		{"SELECT id FROM invoices WHERE account_id = $1 AND reference = $2", rehearsal.Fail, "the busiest key reads 90000 rows"},
		{"SELECT 1 FROM invoices WHERE agent_id = $1 LIMIT 1", rehearsal.Fail, "reads 90000 rows.*for 0 rows"},
		{"SELECT id FROM invoices WHERE created_at IS NULL", rehearsal.Fail, "WHERE created_at IS NULL;"},
		{"SELECT id, state FROM invoices ORDER BY id LIMIT 20 OFFSET 80000", rehearsal.Fail, "that its OFFSET skips"},
		{"SELECT id, count(*) OVER () FROM invoices ORDER BY id LIMIT 20", rehearsal.Fail, "for a window function"},
		{"SELECT count(*) FROM invoices WHERE id % 2 = 0 LIMIT 1", rehearsal.Fail, "to count or aggregate them"},
		{"SELECT DISTINCT ON (agent_id) id FROM invoices ORDER BY agent_id, id", rehearsal.Fail, "to find the distinct ones"},
		{"SELECT 1 FROM invoices i JOIN accounts a ON a.id = account_id WHERE i.id = $1 OR a.email LIKE 'x'", rehearsal.Fail,
			"an OR combines conditions on several tables"},

		{"SELECT reference FROM invoices WHERE id = -1", rehearsal.Pass, ""},
		{"SELECT id FROM accounts WHERE lower(email) LIKE '%test%'", rehearsal.Pass, ""},
		{"SELECT * FROM invoices WHERE account_id = $1", rehearsal.Pass, "it returns or changes 60030 rows"},
		{"SELECT count(*) FROM invoices WHERE state = 'open'", rehearsal.Pass, ""},
		{"SELECT id FROM invoices WHERE state IN ('open')", rehearsal.Pass, ""},
		{"SELECT max(created_at) FROM invoices WHERE state = $1", rehearsal.Pass, "for some states or patterns"},
		{"SELECT * FROM invoices WHERE id > 5 ORDER BY id LIMIT 100", rehearsal.Pass, ""},
		{"SELECT * FROM invoices ORDER BY id DESC LIMIT $1 OFFSET $2", rehearsal.Pass, "whose OFFSET may be large"},
		{"DELETE FROM accounts WHERE id = $1", rehearsal.Pass, ""},
		{"INSERT INTO accounts VALUES (1, 'a@test'), (2, 'b@test')", rehearsal.Pass, ""},
		{"SELECT id, state FROM invoices WHERE reference = 'x' AND agent_id = 2", rehearsal.Pass, "no worse than"},
		{"-- foreshadow: repeated for each row of: SELECT id FROM invoices LIMIT 9\nSELECT * FROM accounts WHERE id = $1",
			rehearsal.Pass, "repeated for each row of SELECT id FROM invoices LIMIT $1"},

		{"select id from invoices where upper(reference) = 'X'", omitted, ""},
		{"DELETE FROM invoices", omitted, ""},
		{"DELETE FROM accounts WHERE 1=1", omitted, ""},
		{"SELECT setval(pg_get_serial_sequence($1, $2), max(id)) FROM visits", omitted, ""},
		{"TRUNCATE invoices", omitted, ""},
		{"SELECT relname FROM pg_class", omitted, ""},
		{"SELECT * FROM fixtures", omitted, ""},
		{"CREATE TEMP TABLE fixtures (id int)", omitted, ""},
	}
	var file string
	var lines []int
	for _, c := range cases {
		file += c.sql + ";\n"
		lines = append(lines, strings.Count(file, "\n"))
	}

	p := runQueries(t, r, "", map[string]string{"queries": file})
	if p.Verdict != rehearsal.Fail || !strings.Contains(p.Reason, "18 new statements are affected") {
		t.Errorf("verdict = %s: %s, want 18 failures", p.Verdict, p.Reason)
	}
	if stored, _ := json.Marshal(p); strings.Contains(string(stored), "secret") {
		t.Errorf("the report has a value of the instance: %s", stored)
	}

	byLine := map[int]rehearsal.Query{}
	for _, q := range p.Queries {
		byLine[q.Line] = q
	}
	for i, c := range cases {
		q := byLine[lines[i]]
		detail := fmt.Sprintf("%s; %s; an ordinary key %v; the busiest key %v; %s", q.Cause, q.Notes, q.Ordinary, q.Busiest, q.Indexes)
		if q.Verdict != c.verdict || !containsInOrder(detail, c.want) {
			t.Errorf("%s: got %q with %q, want %q with %q", c.sql, q.Verdict, detail, c.verdict, c.want)
		}
	}

	const wantStep = "it scans invoices.*\nan ordinary key reads 90000 rows.*\nfix: CREATE INDEX.*it reads 1 row in.*\nline 1, identifier "
	if got := p.Steps[0].Detail; !containsInOrder(got, wantStep) {
		t.Errorf("first step = %q, want %q", got, wantStep)
	}
}

// containsInOrder reports whether a text has the parts of a pattern, which ".*" separates.
func containsInOrder(text, pattern string) bool {
	for part := range strings.SplitSeq(pattern, ".*") {
		var found bool
		if _, text, found = strings.Cut(text, part); !found {
			return false
		}
	}
	return true
}

func TestIndexesAreFoundForExpressionsExtremesAndRareStates(t *testing.T) {
	t.Parallel()
	const script = "ALTER TABLE invoices ADD data jsonb, ADD disputed bool, ADD channel text; UPDATE invoices SET " +
		"data = jsonb_build_object('code', reference), disputed = id < 9, channel = CASE WHEN id % 50 = 0 THEN 'mail' ELSE 'web' END"
	cases := []struct{ sql, want string }{
		{"SELECT id FROM invoices WHERE data ->> 'code' = $1", "((data ->> 'code'::text));"},
		{"SELECT id FROM invoices ORDER BY coalesce(agent_id, account_id) DESC LIMIT 5", "((COALESCE(agent_id, account_id)));"},
		{"SELECT count(*) FROM invoices WHERE disputed IS TRUE", "(disputed) WHERE disputed IS TRUE;"},
		{"SELECT max(created_at) FROM invoices WHERE account_id = $1", "(account_id, created_at);"},
		{"SELECT count(*) FROM invoices WHERE channel = $1", "only for some states or patterns.*(channel);"},
		{"SELECT id FROM invoices WHERE reference LIKE $1 LIMIT 5", "(reference text_pattern_ops);"},
		{"SELECT id FROM invoices WHERE date(created_at) = $1 AND agent_id = $2", "(agent_id);"},
	}
	var file string
	for _, c := range cases {
		file += c.sql + ";\n"
	}

	p := runQueries(t, newBillingRunner(t), script+"; ANALYZE invoices", map[string]string{"queries": file})
	if stored, _ := json.Marshal(p); len(p.Queries) != len(cases) || strings.Contains(string(stored), "secret") {
		t.Fatalf("report = %s, want %d findings and no value of the instance", stored, len(cases))
	}
	for _, q := range p.Queries {
		c := cases[q.Line-1]
		if got := fmt.Sprint(q.Notes, q.Indexes); q.Verdict != rehearsal.Fail || !containsInOrder(got, c.want) {
			t.Errorf("%s: got %s with %s, want a failure with %s", c.sql, q.Verdict, got, c.want)
		}
	}
}

func TestNewStatementsRunAfterTheMigration(t *testing.T) {
	t.Parallel()
	r := newBillingRunner(t, "SELECT reference FROM invoices WHERE id = $1")
	const search = "SELECT id FROM invoices WHERE reference = $1"
	const twoOwners = `CREATE TABLE teams AS SELECT generate_series(1, 2) id; ALTER TABLE teams ADD PRIMARY KEY (id);
		CREATE TABLE posts AS SELECT 1 + i / 45001 team_id FROM generate_series(1, 90000) i; CREATE INDEX ON posts (team_id);
		ALTER TABLE posts ADD FOREIGN KEY (team_id) REFERENCES teams; GRANT ALL ON teams, posts TO web; ANALYZE teams, posts`

	for _, c := range []struct{ name, script, parameter, value, verdict, want string }{
		{"index", "CREATE INDEX ON invoices (reference)", "queries", search, rehearsal.Pass, "judged 1 new statement"},
		{"frequent scan", "SELECT", "statements_after", "20/s: " + search, rehearsal.Fail, "Add the index"},
		{"hourly scan", "SELECT", "statements_after", "1/h: " + search, rehearsal.Pass, "judged 1 new statement"},
		{"no grant", "CREATE TABLE refunds (id int)", "queries", "SELECT * FROM refunds", rehearsal.Fail, "Add a GRANT"},
		{"empty table", "CREATE TABLE refunds (id int); GRANT SELECT ON refunds TO web", "queries", "SELECT * FROM refunds",
			rehearsal.Pass, "Not checked: the work of 1 new statement on tables without rows (line 1)"},
		{"only set-up", "SELECT", "queries", "SELECT relname FROM pg_class", rehearsal.Unknown, "no statement of the application"},
		{"no trigrams", "SELECT", "queries", "SELECT id FROM invoices WHERE reference ILIKE '%x%'", rehearsal.Fail, "pg_trgm"},
		{"referenced parent", twoOwners, "queries", "DELETE FROM teams WHERE id = $1", rehearsal.Pass, "calls fail"},
	} {
		p := runQueries(t, r, c.script, map[string]string{c.parameter: c.value})
		if p.Verdict != c.verdict || !strings.Contains(fmt.Sprint(p.Reason, p.Details(), p.Queries), c.want) {
			t.Errorf("%s: got %s: %s\n%s\nwant %s with %q", c.name, p.Verdict, p.Reason, p.Details(), c.verdict, c.want)
		}
	}
}

func TestDismissalAcceptsOnlyItsOwnFinding(t *testing.T) {
	t.Parallel()
	r := newBillingRunner(t, "SELECT id FROM accounts WHERE id = $1")
	params := map[string]string{"queries": "SELECT count(state) FROM invoices; SELECT * FROM test_models"}
	for _, q := range runQueries(t, r, "", params).Queries {
		params["dismiss"] += " " + q.Dismissal
	}

	if p := runQueries(t, r, "", params); p.Verdict != rehearsal.Pass {
		t.Errorf("with dismissals: got %s: %s, want pass", p.Verdict, p.Reason)
	}
	p := runQueries(t, r, "ALTER TABLE invoices DROP state", params)
	if p.Verdict != rehearsal.Fail || !strings.Contains(p.Reason, `column "state" does not exist`) {
		t.Errorf("without the column: got %s: %s, want its rejection", p.Verdict, p.Reason)
	}
}

// withDifferences is an instance whose copies differ from the primary.
type withDifferences struct {
	rehearsal.Instances
	record difference.Record
}

func (w withDifferences) Copy(ctx context.Context, name string) (*host.Lease, error) {
	lease, err := w.Instances.Copy(ctx, name)
	if err == nil {
		lease.Horizon = time.Now().Add(time.Hour)
		lease.Compare = func(context.Context) (difference.Record, error) { return w.record, nil }
	}
	return lease, err
}

// smallToday forecasts that invoices is still small.
type smallToday struct{}

func (smallToday) PredictedState(context.Context, time.Time) (forecast.PredictedState, error) {
	return forecast.PredictedState{ProjectedDataVolume: []forecast.TableVolume{{Relation: "public.invoices", RowsNow: 20000}}}, nil
}

func TestNewStatementsConsiderTheSizeOfTheInstance(t *testing.T) {
	t.Parallel()
	r := newBillingRunner(t)
	r.Instances = withDifferences{r.Instances, difference.Record{difference.Partial(difference.Sample, "public.orders", 20000, 2e6)}}
	r.Source = func(string) (rehearsal.Source, error) {
		return rehearsal.Source{SystemID: "1", Predictor: smallToday{}}, nil
	}

	p := runQueries(t, r, "", map[string]string{"queries": `SELECT id FROM invoices WHERE reference = $1;
		SELECT id FROM orders WHERE total = $1; SELECT total FROM orders WHERE id = $1`})
	var got []string
	for _, q := range p.Queries {
		got = append(got, q.Verdict+" "+q.Cause+" "+q.Notes.String())
	}
	want := "fail .*acceptable today, when invoices has 20000 rows.*|unknown may read too much on complete tables.*|pass "
	if !containsInOrder(strings.Join(got, "|"), want) {
		t.Errorf("findings = %q, want %q", got, want)
	}
}

func TestUnusableQueriesAreRefusedBeforeTheCopy(t *testing.T) {
	t.Parallel()
	for text, code := range map[string]string{"-- nothing\n;": sqlerr.InvalidParameterValue,
		strings.Repeat("SELECT 1;", 100_001): sqlerr.ProgramLimitExceeded} {
		if err := Check(Request{Params: map[string]string{"queries": text}}); sqlerr.Code(err) != code {
			t.Errorf("%.20q: error = %v, want SQLSTATE %s", text, err, code)
		}
	}
}
