package orchestrator_test

import (
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/forecast/series"
)

// consistent are the rules of testdata/tracker.sql. They hold on the primary, and must hold at any other time.
var consistent = map[string]string{
	"counters": `SELECT bool_and(issues_count = coalesce(n, 0) AND last_issue_at IS NOT DISTINCT FROM at) FROM users
		LEFT JOIN (SELECT author_id AS id, count(*) AS n, max(created_at) AS at FROM issues GROUP BY 1) s USING (id)`,
	"sums": `SELECT bool_and(coalesce(i.hours, 0) = coalesce(s.hours, 0)) FROM issues i
		LEFT JOIN (SELECT issue_id AS id, sum(hours) AS hours FROM time_entries GROUP BY 1) s USING (id)`,
	"scores": `SELECT bool_and(i.score = coalesce(s.score, 0)) FROM issues i LEFT JOIN (SELECT issue_id AS id,
		sum(CASE kind WHEN 'up' THEN 1 WHEN 'down' THEN -1 ELSE 0 END) AS score FROM votes GROUP BY 1) s USING (id)`,
	"journals follow their issue and precede its last change": `SELECT bool_and(coalesce(j.created_at BETWEEN i.created_at
		AND i.updated_at, false)) FROM journals j LEFT JOIN issues i ON i.id = journalized_id WHERE journalized_type = 'Issue'`,
	"every issue and page has a journal": `SELECT count(*) = 0 FROM (SELECT 'Issue', id FROM issues UNION ALL
		SELECT 'WikiPage', id FROM wiki_pages EXCEPT SELECT journalized_type, journalized_id FROM journals) s`,
	"authors precede their issues": `SELECT bool_and(coalesce(u.created_at <= i.created_at, false)) FROM issues i
		LEFT JOIN users u ON u.id = author_id`,
}

// replayed are statements that must answer t in an instance of testdata/tracker.sql, 90 days ahead.
var replayed = map[string]string{
	"new users, who are fewer, write as much": `SELECT avg((i.created_at - u.created_at < '7 days')::int) BETWEEN 0.4 AND 0.5
		FROM issues i JOIN users u ON u.id = author_id WHERE i.id > 4000`,
	"popular old issues get further votes": "SELECT count(*) > 100 FROM votes WHERE issue_id <= 20 AND created_at > ago(0)",
	"the last week has the forecast rate":  "SELECT count(*) BETWEEN 80 AND 102 FROM issues WHERE created_at > ago(-83)",
	"nothing follows the horizon":          "SELECT max(greatest(created_at, updated_at, closed_at)) <= ago(-90) FROM issues",
	"old issues are changed":               "SELECT count(*) > 3 FROM issues WHERE id < 3000 AND updated_at > ago(-83)",
	"old users sign in":                    "SELECT count(*) > 50 FROM users WHERE id < 300 AND last_login_at > ago(-83)",
	"only the newest issues are open":      "SELECT count(*) > 30 AND min(created_at) > ago(-84) FROM issues WHERE status = 'open'",
	"rows lie in the order of their keys": `SELECT bool_and(ctid > before) FROM (SELECT ctid, lag(ctid) OVER (ORDER BY id) AS before
		FROM journals) s`,
	"the planner does not count dead rows": `SELECT round(reltuples / relpages * pg_relation_size(oid) / 8192) = 9000
		FROM pg_class WHERE relname = 'tokens'`,
	"fillfactors are the schema's": "SELECT count(*) = 0 FROM pg_class WHERE reloptions::text LIKE '%fillfactor%'",
	"dead rows":                    "SELECT n_dead_tup BETWEEN 3500 AND 5500 FROM pg_stat_user_tables WHERE relname = 'tokens'",
}

func newTracker(t *testing.T) *primary {
	t.Helper()
	sql, err := os.ReadFile("testdata/tracker.sql")
	if err != nil {
		t.Fatal(err)
	}
	p := newPrimary(t, string(sql))
	p.Exec(t, p.db, "VACUUM FULL users, issues")
	p.Exec(t, p.db, "ANALYZE")
	return p
}

func TestInstanceContinuesTheRecentPast(t *testing.T) {
	t.Parallel()
	p := newTracker(t)
	p.growth = map[string]float64{"public.users": 470, "public.issues": 5170, "public.wiki_pages": 930,
		"public.journals": 11000, "public.votes": 8500, "public.time_entries": 5100, "public.tokens": 9000}
	p.order = " ORDER BY hashtid(ctid)" // the shadow does not keep the order of the rows
	dead := series.VolumeDeadRows.Series("public.tokens")
	dead.Values = []float64{3000}
	p.series = append(p.series, dead)
	o := newOrchestrator(t, p, nil)
	build(t, o, "first", nil)
	conn := enter(t, o, "first", "postgres")
	for what, sql := range consistent {
		if today, later := p.Query(t, p.db, sql)[0][0], query(t, conn, sql)[0]; today != "t" || later != "t" {
			t.Errorf("%s: %s on the primary, %s on the instance; want t", what, today, later)
		}
	}
	for what, sql := range replayed {
		if got := query(t, conn, sql); got[0] != "t" {
			t.Errorf("%s: %v, want t", what, got)
		}
	}
	for _, relation := range []string{"tokens", "tokens_pkey", "tokens_digest"} {
		sql := "SELECT pg_relation_size('" + relation + "')::float8 / (SELECT count(*) FROM tokens)"
		want, _ := strconv.ParseFloat(p.Query(t, p.db, sql)[0][0], 64)
		if got, _ := strconv.ParseFloat(query(t, conn, sql)[0], 64); !(math.Abs(got/want-1) <= 0.1) {
			t.Errorf("%s has %.1f bytes for each row, and %.1f on the primary; want them within 10 %%",
				relation, got, want)
		}
	}
	followsIssues := []string{"public.journals", "public.time_entries", "public.votes"}
	for _, r := range o.Registry.Reports() {
		want := "exact"
		if slices.Contains(followsIssues, r.Relation) {
			want = "to match the rows of public.issues"
		}
		if r.CheckName == fidelity.CheckNote || r.CheckName == fidelity.CheckRows && !strings.HasSuffix(r.Result, want) {
			t.Errorf("%s: %s, want no note, and rows that are %q", r.Relation, r.Result, want)
		}
	}

	build(t, o, "second", nil)
	again := enter(t, o, "second", "postgres")
	for name := range p.growth {
		sql := "SELECT md5(string_agg(t::text, ',' ORDER BY t::text)) FROM " + name + " t"
		if query(t, conn, sql)[0] != query(t, again, sql)[0] {
			t.Errorf("%s has other rows with the same seed", name)
		}
	}
}

// buildSeed builds a database from a primary, without an instance around it.
func buildSeed(t *testing.T, p *primary, database string, o seed.Options) fidelity.Report {
	t.Helper()
	if o.Store == nil {
		o.Store = p
	}
	return p.tables().Build(within(t), t, database, o)
}

// Growing and rewinding neither join tenants, nor invent values, nor grant access.
func TestGrowingAndRewindingKeepTenantsApart(t *testing.T) {
	t.Parallel()
	sql, err := os.ReadFile("testdata/tenants.sql")
	if err != nil {
		t.Fatal(err)
	}

	p := newPrimary(t, string(sql))
	buildSeed(t, p, "later", seed.Options{TimedPolicies: true,
		Projection: dataset.Projection{From: now, To: now.Add(90 * day),
			Targets: map[string]int64{"public.accounts": 245, "public.users": 900, "public.tasks": 2200, "public.notes": 4400,
				"public.refunds": 230, "public.shares": 260}}})
	buildSeed(t, p, "earlier", seed.Options{
		Projection: dataset.Projection{From: now.Add(-90 * day), To: now.Add(-90 * day), Rewind: true, LoadedAt: now}})
	older := p.Query(t, p.db, "SELECT count(*) FROM tasks WHERE created_at <= ago(90)")[0][0]
	for _, c := range [][2]string{
		{"later", "SELECT bool_and(t.account_id = u.account_id) AND max(t.account_id) = 245 FROM tasks t JOIN users u ON u.id = assignee_id"},
		{"later", "SELECT count(*) = 2200 AND min(price) = 10 FROM tasks"},
		{"later", "SELECT count(*) = 4400 FROM notes"},
		{"later", "SELECT count(*) = 260 AND max(expires_at) < ago(0) FROM shares"},
		{"earlier", "SELECT count(*) = " + older + " AND min(price) = 10 FROM tasks t JOIN notes n ON n.id = last_note_id AND task_id = t.id"},
		{"earlier", "SELECT count(*) = 3 FROM tasks WHERE id NOT IN (TABLE visible_tasks)"},
	} {
		if got := p.Query(t, c[0], c[1])[0]; got[0] != "t" {
			t.Errorf("%s: %v from %s, want t", c[0], got, c[1])
		}
	}
}

// TestRootsAreNotTheirOwnSum checks that a column is not taken for a sum because nearly every row is its own root.
func TestRootsAreNotTheirOwnSum(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, `CREATE TABLE issues (id serial PRIMARY KEY, root_id int, status int, created_at timestamptz);
		INSERT INTO issues SELECT g, g - (g % 100 = 0)::int, 1 + g % 5, '`+now.Format(time.RFC3339)+`'::timestamptz
			- (1000 - g) * interval '6 hours' FROM generate_series(1, 1000) g`)
	buildSeed(t, p, "later", seed.Options{
		Projection: dataset.Projection{From: now, To: now.Add(90 * day), Targets: map[string]int64{"public.issues": 1360}}})
	if got := p.Query(t, "later", "SELECT count(*) || ' ' || max(status) FROM issues")[0][0]; got != "1360 5" {
		t.Errorf("rows and highest status: %s, want 1360 5", got)
	}
}

// TestRewindKeepsParentsOfOlderRows checks that a time that changes, but has no telling name, removes no rows.
func TestRewindKeepsParentsOfOlderRows(t *testing.T) {
	t.Parallel()
	at := "'" + now.Format(time.RFC3339) + "'::timestamptz"
	p := newPrimary(t, `CREATE TABLE feeds (id int PRIMARY KEY, checked_at timestamptz);
		CREATE TABLE entries (id int PRIMARY KEY, feed_id int NOT NULL REFERENCES feeds, created_at timestamptz);
		INSERT INTO feeds SELECT generate_series(0, 9), `+at+`;
		INSERT INTO entries SELECT g, g % 10, `+at+` - g * interval '24 hours' FROM generate_series(1, 200) g`)
	buildSeed(t, p, "earlier", seed.Options{
		Projection: dataset.Projection{From: now.Add(-90 * day), To: now.Add(-90 * day), Rewind: true, LoadedAt: now}})
	got := p.Query(t, "earlier", "SELECT count(*) FROM entries JOIN feeds f ON f.id = feed_id WHERE checked_at < "+at)[0][0]
	if got != "111" {
		t.Errorf("%s entries remain, want 111", got)
	}
}

func TestRewindLeavesAConsistentEarlierState(t *testing.T) {
	t.Parallel()
	p := newTracker(t)
	buildSeed(t, p, "earlier", seed.Options{
		Projection: dataset.Projection{From: now.Add(-90 * day), To: now.Add(-90 * day), Rewind: true, LoadedAt: now}})
	rewound := map[string]string{
		"issues":     "SELECT count(*) = 3100 AND max(greatest(created_at, updated_at, closed_at)) <= ago(90) FROM issues",
		"states":     "SELECT count(*) = 50 AND min(id) = 3051 FROM issues WHERE status = 'open'",
		"users":      "SELECT max(greatest(created_at, last_issue_at, last_login_at)) <= ago(90) FROM users",
		"dependants": "SELECT count(*) = 3100 AND max(issue_id) = 3100 FROM time_entries",
	}
	for _, checks := range []map[string]string{consistent, rewound} {
		for what, sql := range checks {
			if got := p.Query(t, "earlier", sql)[0][0]; got != "t" {
				t.Errorf("%s: %s, want t", what, got)
			}
		}
	}
}

func TestSequenceContinuesWhenNoColumnUsesOne(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, "CREATE SEQUENCE tickets; CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1)")
	buildSeed(t, p, "later", seed.Options{Counters: map[string]int64{"public.tickets": 4711},
		Projection: dataset.Projection{From: now, To: now}})
	if got := p.Query(t, "later", "SELECT nextval('tickets')")[0][0]; got != "4712" {
		t.Errorf("the next value is %s, want 4712", got)
	}
}

func TestRowsThatAreDatedByTheirStartGetNewTimes(t *testing.T) {
	t.Parallel()
	today := "timestamptz '" + now.Format(time.RFC3339) + "'"
	p := newPrimary(t, `CREATE TABLE runs (id int PRIMARY KEY, started_at timestamptz);
		INSERT INTO runs SELECT n, `+today+` - make_interval(days => 300 - n) FROM generate_series(1, 300) n`)
	p.growth = map[string]float64{"public.runs": 390}
	o := newOrchestrator(t, p, nil)
	build(t, o, "later", nil)

	conn := enter(t, o, "later", "postgres")
	if got := query(t, conn, "SELECT count(*) FROM runs WHERE started_at > "+today)[0]; got != "90" {
		t.Errorf("runs after today = %s, want 90", got)
	}
}

// agoFunction defines ago(days) as the files in testdata do.
const agoFunction = `CREATE FUNCTION ago(days float8) RETURNS timestamptz
	RETURN timestamptz '2026-11-22 12:00+00' - days * interval '24 hours';`

func TestDeclaredCreationTimeDatesNewRows(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, agoFunction+`CREATE TABLE jobs (id uuid PRIMARY KEY, scheduled timestamptz NOT NULL);
		INSERT INTO jobs SELECT md5(i::text)::uuid, ago(i / 4.) FROM generate_series(1, 800) i ORDER BY 1`)
	buildSeed(t, p, "later", seed.Options{Projection: dataset.Projection{From: now, To: now.Add(90 * day),
		Targets: map[string]int64{"public.jobs": 1160}, CreationTimes: []string{"public.jobs.scheduled"}}})
	if got := p.Query(t, "later", "SELECT count(*) FROM jobs WHERE scheduled > ago(0)")[0][0]; got != "360" {
		t.Errorf("jobs in the future = %s, want 360", got)
	}
}
