package risk_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/forecast/risk"
	"foreshadow/sql/lexer"
)

const rewriteSchemaSQL = `CREATE TABLE customers (id int PRIMARY KEY, email text, state text);
	CREATE TABLE orders (id int PRIMARY KEY, customer int CONSTRAINT of_customer REFERENCES customers, net int NOT NULL, gross int,
		state text CONSTRAINT known_state CHECK (state IN ('new', 'paid')), code text CONSTRAINT one_code UNIQUE);
	CREATE INDEX by_net ON orders (net);
	CREATE TABLE lines ("Order" int, line int, amount int, PRIMARY KEY ("Order", line));
	CREATE TABLE log (note text);
	CREATE TABLE watched (id int PRIMARY KEY);
	CREATE TRIGGER same BEFORE UPDATE ON watched FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
	CREATE TABLE events (id int, kind text) PARTITION BY HASH (id);
	DO $$ BEGIN FOR i IN 0..5 LOOP
		EXECUTE format('CREATE TABLE events_%s PARTITION OF events FOR VALUES WITH (MODULUS 6, REMAINDER %s)', i, i);
	END LOOP; END $$;
	INSERT INTO customers SELECT i, 'c' || i FROM generate_series(1, 10) i;
	INSERT INTO orders SELECT i, 1 + i % 10, i, i + 1, CASE WHEN i % 2 = 0 THEN 'new' ELSE 'paid' END, i FROM generate_series(1, 2100) i;
	INSERT INTO lines SELECT i / 3, i % 3, i FROM generate_series(1, 2100) i;
	INSERT INTO log VALUES ('a');
	CREATE SCHEMA tenant; CREATE TABLE tenant.orders (LIKE orders INCLUDING INDEXES); INSERT INTO tenant.orders TABLE orders;
	CREATE INDEX by_net ON tenant.orders (net)`

// Columns whose names begin with "random" are compared only by whether they have a value.
const rowsSQL = `SELECT relname || ' ' || query_to_xml(format($$
		SELECT md5(string_agg(r::text, '' ORDER BY r::text)) FROM (
			SELECT (SELECT jsonb_object_agg(key, CASE WHEN key ~ '^random' THEN to_jsonb(value <> 'null') ELSE value END)
			FROM jsonb_each(to_jsonb(t))) FROM %s t) rows (r)$$, oid::regclass), true, true, '')::text
	FROM pg_class WHERE relkind = 'r' AND oid >= 16384 ORDER BY 1`

// rewriteServer runs statements on copies of one database.
type rewriteServer struct {
	*pgtest.Server
	lockTimeout time.Duration // as measured
}

// newRewriteServer creates the database "original" on a server.
func newRewriteServer(t *testing.T, server *pgtest.Server, schema string) rewriteServer {
	t.Helper()
	s := rewriteServer{Server: server}
	s.Exec(t, "postgres", "CREATE DATABASE original")
	setup := s.connect(t, "original")
	defer setup.Close(t.Context())
	if _, err := setup.Exec(t.Context(), schema); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s rewriteServer) connect(t *testing.T, database string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), s.DSN("postgres", database)+" application_name=psql")
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// stateAfter runs each list of statements in a separate session, and describes the schema and the rows.
func (s rewriteServer) stateAfter(t *testing.T, sessions ...[]string) (state []string) {
	t.Helper()
	s.Exec(t, "postgres", "CREATE DATABASE tried TEMPLATE original")
	defer s.Exec(t, "postgres", "DROP DATABASE tried WITH (FORCE)")
	for _, statements := range sessions {
		conn := s.connect(t, "tried")
		for _, sql := range statements {
			if _, err := conn.PgConn().Exec(t.Context(), sql).ReadAll(); err != nil {
				t.Fatalf("%s: %v\nin the sessions %q", sql, err, sessions)
			}
		}
		conn.Close(t.Context())
	}

	conn := s.connect(t, "tried")
	defer conn.Close(t.Context())
	state, err := catalog.Values[string](t.Context(), conn, rowsSQL)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := catalog.Objects(t.Context(), conn.PgConn())
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects {
		state = append(state, o.Title()+" "+o.Hash)
	}
	return slices.Sorted(slices.Values(state))
}

// rewrite takes a statement for slow unless it has the word "quick".
func (s rewriteServer) rewrite(t *testing.T, sql string, isOneTransaction bool) risk.Rewrite {
	t.Helper()
	conn := s.connect(t, "original")
	defer conn.Close(t.Context())
	duration := func(statement string) time.Duration {
		if strings.Contains(statement, "quick") {
			return time.Millisecond
		}
		return time.Minute
	}

	migration := risk.Migration{SQL: sql, IsOneTransaction: isOneTransaction, Duration: duration, MaxBlock: time.Second,
		LockTimeout: s.lockTimeout}
	rewrite, err := migration.Rewrite(t.Context(), func(ctx context.Context, sql string, args ...string) ([][]*string, error) {
		var values []any
		for _, arg := range args {
			values = append(values, arg)
		}
		column, err := catalog.Values[*string](ctx, conn, sql, values...)
		return slices.Collect(slices.Chunk(column, 1)), err
	})
	if err != nil {
		t.Fatal(err)
	}
	return rewrite
}

func statementsOf(scripts ...string) (statements []string) {
	for _, sql := range lexer.Statements(strings.Join(scripts, "\n")) {
		if sql != "" {
			statements = append(statements, sql)
		}
	}
	return statements
}

// interruptions returns the ways in which a part can stop before its end. A concurrent build stops with an invalid index.
func interruptions(part string) (all [][]string) {
	const invalidate = `UPDATE pg_index SET indisvalid = false WHERE indexrelid = (SELECT max(indexrelid) FROM pg_index)`
	statements := statementsOf(part)
	inBlock := false
	for i, sql := range statements[:len(statements)-1] {
		inBlock = sql == "BEGIN;" || inBlock && sql != "COMMIT;"
		if !inBlock && !strings.HasPrefix(sql, "SET ") {
			all = append(all, statements[:i+1])
		}
	}
	for i, sql := range statements {
		if strings.Contains(sql, "INDEX CONCURRENTLY IF NOT EXISTS") {
			all = append(all, append(slices.Clone(statements[:i+1]), invalidate))
		}
	}
	return all
}

func (s rewriteServer) checkState(t *testing.T, want []string, sessions ...[]string) {
	t.Helper()
	if diff := cmp.Diff(want, s.stateAfter(t, sessions...)); diff != "" {
		t.Errorf("the result of the sessions %q differs (-want +got):\n%s", sessions, diff)
	}
}

func (s rewriteServer) checkEveryInterruption(t *testing.T, want, parts []string) {
	t.Helper()
	s.checkState(t, want, statementsOf(parts...))
	for i, part := range parts {
		for _, begun := range interruptions(part) {
			s.checkState(t, want, append(statementsOf(parts[:i]...), begun...), statementsOf(parts[i:]...))
		}
	}
}

// Each migration of the file is rewritten. The result must equal that of the original, also after every interruption.
func TestRewriteHasTheSameResultAfterEveryInterruption(t *testing.T) {
	t.Parallel()
	s := newRewriteServer(t, pgtest.Start(t), rewriteSchemaSQL)

	datadriven.RunTest(t, "testdata/rewrites.test", func(t *testing.T, d *datadriven.TestData) string {
		isOneTransaction := d.Cmd == "transaction"
		rewrite := s.rewrite(t, d.Input, isOneTransaction)
		if len(rewrite.Parts) == 0 {
			return "remains: " + strings.Join(rewrite.Remaining, "\nremains: ")
		}

		original := statementsOf(d.Input)
		if isOneTransaction {
			original = []string{d.Input}
		}
		want := s.stateAfter(t, original)
		check := func(sessions ...[]string) { s.checkState(t, want, sessions...) }
		s.checkEveryInterruption(t, want, rewrite.Parts)
		if d.HasArg("sessions") { // as a tool may run them after an interruption
			var sessions [][]string
			for step := range strings.SplitSeq(strings.Join(rewrite.Parts, "\n"), "\n\n") {
				sessions = append(sessions, statementsOf(step))
			}
			check(sessions...)
		}
		if d.HasArg("twice") {
			check(statementsOf(rewrite.Parts...), statementsOf(rewrite.Parts...))
		}
		return describeRewrite(rewrite)
	})
}

// typeChangeScript matches from the script's first comment to the end of its cleanup script.
var typeChangeScript = regexp.MustCompile(`(?s)-- This changes.*\n-- \$\$;`)

// describeRewrite abbreviates the script for a type change, and omits empty lines, which would end a test case.
func describeRewrite(rewrite risk.Rewrite) string {
	var out strings.Builder
	for i, part := range rewrite.Parts {
		fmt.Fprintf(&out, "part %d\n", i+1)
		backfills := fmt.Sprintf("  [%d backfills]", strings.Count(part, "-- Fill the new columns"))
		part = typeChangeScript.ReplaceAllString(part, backfills)
		for step := range strings.SplitSeq(strings.TrimSpace(part), "\n\n") {
			fmt.Fprintln(&out, "  "+strings.ReplaceAll(step, "\n", "\n  "))
		}
	}
	for _, remaining := range rewrite.Remaining {
		fmt.Fprintln(&out, "remains:", remaining)
	}
	return out.String()
}

// An instance is restored from production's definitions, which PostgreSQL then prints differently.
func TestScriptFromARestoredCopyRunsOnItsOriginal(t *testing.T) {
	t.Parallel()
	s := rewriteServer{Server: pgtest.Start(t)}
	const index = "CREATE INDEX open_events ON events (id) WHERE kind IN ('new', 'due') AND id BETWEEN 1 AND 9"
	const table = "CREATE TABLE events (id int PRIMARY KEY, kind varchar(9))"
	s.Exec(t, "postgres", table+";"+index)
	s.Exec(t, "postgres", "CREATE DATABASE original")
	restored := s.connect(t, "original")
	definition := s.Query(t, "postgres", "SELECT pg_get_indexdef('open_events'::regclass)")[0][0]
	if _, err := restored.Exec(t.Context(), table+";"+definition); err != nil {
		t.Fatal(err)
	}
	restored.Close(t.Context())

	production := s.connect(t, "postgres")
	defer production.Close(t.Context())
	for _, sql := range statementsOf(s.rewrite(t, "ALTER TABLE events ALTER id TYPE bigint", true).Parts...) {
		if _, err := production.PgConn().Exec(t.Context(), sql).ReadAll(); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.Query(t, "postgres", "SELECT pg_typeof((NULL::events).id)::text")[0][0]; got != "bigint" {
		t.Errorf("type = %s, want bigint", got)
	}
}

func TestRewriteKeepsTheTimeoutsOfTheMigrationAndItsRole(t *testing.T) {
	t.Parallel()
	s := newRewriteServer(t, pgtest.Start(t), "CREATE TABLE events (id int PRIMARY KEY, kind int)")
	s.lockTimeout = 70 * time.Millisecond
	text := strings.Join(s.rewrite(t, `SET LOCAL statement_timeout = '10min' /* quick */; ALTER TABLE events ALTER kind TYPE bigint;
		CREATE INDEX ON events (kind)`, true).Parts, "")
	for part, isWanted := range map[string]bool{`SET statement_timeout TO "10min"`: true, "SET LOCAL lock_timeout = '70ms'": true,
		"SET statement_timeout = 0": false, "SET lock_timeout = 0": false} {
		if strings.Contains(text, part) != isWanted {
			t.Errorf("rewrite has %q: got %t, want %t\n%s", part, !isWanted, isWanted, text)
		}
	}
}
