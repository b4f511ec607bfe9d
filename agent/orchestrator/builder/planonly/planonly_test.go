package planonly_test

import (
	"context"
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/postgres/pgtest"
)

func within(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// emptyCopy makes a database with the schema of another one and no rows.
func emptyCopy(t testing.TB, pg *pgtest.Server, from, name string) *planonly.Server {
	t.Helper()
	dump, err := pg.Command(within(t), "pg_dump", "--schema-only", from).Output()
	if err != nil {
		t.Fatal(err)
	}
	pg.CreateDatabase(t, name)
	load := pg.Command(within(t), "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", name)
	load.Stdin = strings.NewReader(string(dump))
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("load schema: %v: %s", err, out)
	}
	return &planonly.Server{Conn: pg.Conn(t, name), Files: local.Files(pg.Dir())}
}

func read(t testing.TB, pg *pgtest.Server, db string, mask planonly.Mask) planonly.Statistics {
	t.Helper()
	conn := pg.Conn(t, db)
	s, err := planonly.Read(within(t), conn)
	if err == nil {
		err = s.Mask(within(t), conn, mask)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestCopiedStatisticsGiveTheSamePlans(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.CreateDatabase(t, "now")
	for _, sql := range strings.Split(file(t, "types.sql"), ";\n") {
		pg.Exec(t, "now", sql)
	}

	statistics := read(t, pg, "now", nil)
	kept, err := json.Marshal(statistics)
	if err != nil {
		t.Fatal(err)
	}

	var again planonly.Statistics
	if err := json.Unmarshal(kept, &again); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(statistics, again) {
		t.Error("statistics are not the same after JSON")
	}

	s := emptyCopy(t, pg, "now", "copy")
	for range 2 {
		if err := s.Apply(within(t), again); err != nil {
			t.Fatal(err)
		}
		pg.Exec(t, "copy", "VACUUM ANALYZE") // what must not happen, and what the next call mends
	}
	if err := s.Apply(within(t), again); err != nil {
		t.Fatal(err)
	}

	for _, q := range []string{
		"SELECT * FROM pg_stats WHERE schemaname = 'public' ORDER BY tablename, attname, inherited",
		`SELECT relname, relpages, reltuples, relallvisible, pg_relation_size(oid) FROM pg_class
		  WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'i', 'm') ORDER BY 1`,
		`SELECT starelid::regclass, attname, k.* FROM pg_statistic
		  JOIN pg_attribute ON attrelid = starelid AND attnum = staattnum,
		  LATERAL (VALUES (stakind1, staop1, stacoll1), (stakind2, staop2, stacoll2), (stakind3, staop3, stacoll3),
		    (stakind4, staop4, stacoll4), (stakind5, staop5, stacoll5)) k(kind, op, coll)
		  WHERE starelid >= 16384 AND kind BETWEEN 1 AND 5 ORDER BY starelid::regclass::text, attname, stainherit, kind`,
		// the copy has no dropped column before t
		`SELECT statistics_name, attnames, kinds, replace(n_distinct::text, '22', '21'),
		  replace(dependencies::text, '22', '21') FROM pg_stats_ext`,
	} {
		want, got := pg.Query(t, "now", q), pg.Query(t, "copy", q)
		for i := range max(len(want), len(got)) {
			if i >= len(want) || i >= len(got) || !reflect.DeepEqual(want[i], got[i]) {
				t.Fatalf("%s: row %d differs\ngot  %.900v\nwant %.900v", q, i, got[min(i, len(got)):], want[min(i, len(want)):])
			}
		}
	}

	pg.Restart(t)
	for _, q := range []string{
		"SELECT * FROM kinds WHERE id = 7", "SELECT * FROM kinds WHERE a = 'v3'", "SELECT * FROM kinds WHERE lower(a) = 'v3'",
		"SELECT * FROM kinds WHERE i @> ARRAY['t1']", "SELECT * FROM kinds WHERE l @@ 'word1'::tsquery",
		"SELECT * FROM kinds WHERE e > '2026-07-01'",
		"SELECT * FROM kinds WHERE id > 4990", "SELECT * FROM kinds k JOIN kinds l ON l.id = k.g ORDER BY k.id",
		"SELECT * FROM kinds WHERE m = 'a87ff679-a2f3-e71d-9181-a67b7542122c'",
		"SELECT * FROM parts WHERE at > '2026-08-01' AND v = 'v1'",
		"SELECT a, g, t, count(*) FROM kinds GROUP BY a, g, t", "SELECT * FROM kinds WHERE a = 'v3' AND g = 4 AND t",
		"SELECT count(*) FROM parts p JOIN kinds USING (id)", "SELECT * FROM empty", "SELECT id FROM kinds ORDER BY id " +
			"LIMIT 5",
	} {
		// A GIN index counts its pages in the first one, which an empty one lacks.
		want, got := explain(t, pg, "now", q), explain(t, pg, "copy", q)
		if want.shape() != got.shape() || want.Rows != got.Rows || math.Abs(got.Cost/want.Cost-1) > 0.005 {
			t.Errorf("%s\ngot  %+v\nwant %+v", q, got, want)
		}
	}
}

func TestNonOwnerReadsAllButExtendedStatistics(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off", "geqo_effort=3", "random_page_cost=1.25")
	pg.CreateDatabase(t, "now")
	pg.Exec(t, "now", `CREATE TABLE t (a int, b text); INSERT INTO t SELECT x, x % 7 FROM generate_series(1, 500) x;
		CREATE INDEX ON t (upper(b)); CREATE STATISTICS s ON a, b FROM t; ANALYZE t;
		  CREATE ROLE reader IN ROLE pg_read_all_data`)
	want := read(t, pg, "now", nil)
	if s := want.Settings; s["geqo_effort"] != "3" || s["random_page_cost"] != "1.25" || s["autovacuum"] != "" {
		t.Errorf("planner settings = %v, want geqo_effort and random_page_cost, but not autovacuum", s)
	}

	conn := pg.Conn(t, "now")
	if _, err := conn.Exec(within(t), "SET ROLE reader"); err != nil {
		t.Fatal(err)
	}
	got, err := planonly.Read(within(t), conn)
	if err != nil {
		t.Fatal(err)
	}

	want.At, got.At = time.Time{}, time.Time{}
	want.Tables[0].Extended, got.Tables[0].Extended = nil, nil
	if !reflect.DeepEqual(want, got) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	pg.Exec(t, "now", "UPDATE pg_class SET reltuples = 'Infinity' WHERE relname = 't'")
	if rows := read(t, pg, "now", nil).Tables[0].Size.Rows; rows != 0 {
		t.Errorf("rows for infinite reltuples = %v, want 0", rows)
	}
}

// TestExplainReleasesSavepoints checks that plans, also failed ones, do not use up the lock table of a long trial.
func TestExplainReleasesSavepoints(t *testing.T) {
	t.Parallel()
	pg, ctx := pgtest.Start(t), within(t)
	s := &planonly.Server{Conn: pg.Conn(t, "postgres"), Files: local.Files(pg.Dir())}
	var locks int
	err := s.Try(ctx, nil, func(trial *planonly.Trial) error {
		for _, sql := range []string{"SELECT 1", "SELECT missing", "SELECT 2"} {
			if _, err := trial.Explain(ctx, sql); (err != nil) != (sql == "SELECT missing") {
				t.Errorf("Explain(%s) = %v, want an error only for the missing column", sql, err)
			}
		}
		if _, err := trial.Tx.Exec(ctx, "CREATE TABLE public.written ()"); err != nil {
			return err
		}
		const sql = "SELECT count(*) FROM pg_locks WHERE locktype = 'transactionid' AND pid = pg_backend_pid()"
		return trial.Tx.QueryRow(ctx, sql).Scan(&locks)
	})
	if err != nil || locks != 1 {
		t.Errorf("%d locks on transaction IDs, want 1: %v", locks, err)
	}
}

func TestMaskedStatisticsAreValidAndContainNoOriginal(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.CreateDatabase(t, "now")
	pg.Exec(t, "now", `CREATE TYPE mood AS ENUM ('secret1', 'secret2');
		CREATE TABLE people (name text, age int, mood mood, tags text[], born date, words tsvector);
		INSERT INTO people SELECT 'secret' || x, x % 300, 'secret1', ARRAY['secret' || x % 5], date '1999-01-01' + x,
		  to_tsvector('simple', 'secret' || x % 7) FROM generate_series(1, 2000) x;
		CREATE INDEX ON people (upper(name)); ANALYZE people`)
	s := read(t, pg, "now", func(relation, column, value string) string {
		if relation != "public.people" {
			t.Errorf("asked for a value of %s, want public.people", relation)
		}
		switch column {
		case "upper":
			t.Error("asked for an expression, not for its column")
		case "age":
			return "1" + value
		case "born":
			return "nobody knows"
		case "tags":
			return strings.NewReplacer("secret", "s").Replace(value)
		}
		return strings.Repeat("x", 1+len(value)%3) + value[len(value)-1:]
	})

	kept, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{"secret", "SECRET", "1999-", "2000-"} {
		if strings.Contains(string(kept), secret) {
			t.Errorf("statistics contain %s", secret)
		}
	}

	copied := emptyCopy(t, pg, "now", "copy")
	if err := copied.Apply(within(t), s); err != nil {
		t.Fatal(err)
	}
	sorted := `SELECT bool_and(a <= b) FROM (SELECT v AS a, lead(v) OVER (ORDER BY n) AS b FROM pg_stats,
		unnest(histogram_bounds::text::int[]) WITH ORDINALITY u(v, n) WHERE attname = 'age') x`
	if got := pg.Query(t, "copy", sorted)[0][0]; got != "t" {
		t.Errorf("the histogram is not in order: %s", got)
	}
}

func TestMaskedElementsKeepTheirSelectivity(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.CreateDatabase(t, "now")
	pg.Exec(t, "now", `CREATE TABLE notes (tags text[], words tsvector);
		INSERT INTO notes SELECT ARRAY(SELECT chr(96 + n) FROM generate_series(1, 9) n WHERE x % (n + 1) = 0),
		  to_tsvector('simple',
		  (SELECT string_agg(repeat(chr(96 + n), 1 + n % 3), ' ') FROM generate_series(1, 9) n WHERE x % (n + 1) = 0))
		  FROM generate_series(1, 5000) x; ANALYZE notes`)
	mirrored := func(_, _, value string) string {
		return strings.Map(func(c rune) rune {
			if c >= 'a' && c <= 'z' {
				return 'a' + 'z' - c
			}
			return c
		}, value)
	}

	copied := emptyCopy(t, pg, "now", "copy")
	if err := copied.Apply(within(t), read(t, pg, "now", mirrored)); err != nil {
		t.Fatal(err)
	}
	for n := range 9 {
		letter := string(rune('a' + n))
		for _, q := range []string{"SELECT * FROM notes WHERE tags @> '{?}'",
			"SELECT * FROM notes WHERE words @@ '?'::tsquery"} {
			if strings.Contains(q, "words") {
				letter = strings.Repeat(letter, 1+(n+1)%3)
			}
			want := explain(t, pg, "now", strings.Replace(q, "?", letter, 1))
			got := explain(t, pg, "copy", strings.Replace(q, "?", mirrored("", "", letter), 1))
			if want.Rows != got.Rows {
				t.Errorf("%s, %s: %v rows, want %v", q, letter, got.Rows, want.Rows)
			}
		}
	}
}
