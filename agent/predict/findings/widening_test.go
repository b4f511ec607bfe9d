package findings

import (
	"fmt"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

func TestWideningScriptHandlesHazards(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	for name, test := range map[string]func(*testing.T, *fixRun){
		"triggers fire only on request": triggersFireOnlyOnRequest,
		"a rewrite stops the backfill":  rewriteStopsBackfill,
		"other tables stay private":     otherTablesStayPrivate,
		"an old limit is no collision":  oldLimitIsNoCollision,
	} {
		pg.Exec(t, primary, `DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT ALL ON SCHEMA public TO PUBLIC;
			CREATE TABLE t (id serial PRIMARY KEY, n int); INSERT INTO t (n) VALUES (0), (0)`)
		t.Run(name, func(t *testing.T) { test(t, &fixRun{Server: pg, fixCase: typeCases()[0]}) })
	}
}

func triggersFireOnlyOnRequest(t *testing.T, r *fixRun) {
	r.Exec(t, primary, `CREATE ROLE app; ALTER TABLE t OWNER TO app;
		CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.n := old.n + 1; RETURN new; END';
		CREATE TRIGGER touch BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION touch()`)
	script := "SET ROLE app;" + strings.Join(statementsOf(r.find(t).Fix), ";")

	if err := r.run(t, script); !strings.Contains(fmt.Sprint(err), "may not suspend") {
		t.Fatalf("got %v, want a refusal", err)
	}
	err := r.run(t, "SET foreshadow_script.triggers = on;"+script)
	if got := fmt.Sprint(r.Query(t, primary, "SELECT DISTINCT pg_typeof(id), n FROM t")); err != nil || got != "[[bigint 1]]" {
		t.Errorf("got %s, %v, want bigint and one call for each row", got, err)
	}
}

func oldLimitIsNoCollision(t *testing.T, r *fixRun) {
	if err := r.run(t, strings.Join(statementsOf(r.find(t).Fix), ";")); err != nil {
		t.Fatal(err)
	}

	db, err := Connect(t.Context(), r.DSN("postgres", primary))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	for _, found := range Find(t.Context(), db, r.input).Findings {
		if found.Kind == r.kind {
			t.Errorf("got %q, want no finding after the fix", found.Summary)
		}
	}

	r.Exec(t, primary, "INSERT INTO t (id) VALUES (2147483647)")
	if got := r.find(t).Summary; !strings.Contains(got, "is behind the table") {
		t.Errorf("got %q, want a collision", got)
	}
}

func rewriteStopsBackfill(t *testing.T, r *fixRun) {
	script := strings.Join(statementsOf(r.find(t).Fix), ";")
	disturbed := strings.Replace(script, "batch_end LOOP", "batch_end LOOP CLUSTER t USING t_pkey;", 1)

	if err := r.run(t, disturbed); !strings.Contains(fmt.Sprint(err), "has been rewritten") {
		t.Errorf("got %v, want the script to notice the rewrite", err)
	}
	if err := r.run(t, script); err != nil {
		t.Errorf("got %v, want the second run to finish", err)
	}
}

func otherTablesStayPrivate(t *testing.T, r *fixRun) {
	r.input.Limits[0].Current = 2e9
	for _, columns := range []string{"1999999999 AS amount", "1 AS subject_id, 'T' AS subject_type"} {
		r.Exec(t, primary, "DROP TABLE IF EXISTS secret; CREATE TABLE secret AS SELECT "+columns+" FROM t; ANALYZE secret")
		found := r.find(t)

		for _, readsAll := range []bool{false, true} {
			shown := found.Redacted(func(table uint32) bool { return readsAll || table == found.Table })
			if got := strings.Contains(fmt.Sprint(shown), "secret"); got != readsAll {
				t.Errorf("%s: the table is named = %v, want %v", columns, got, readsAll)
			}
		}
	}
}
