package e2e_test

import (
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/engine"
	"foreshadow/sql/session"
)

// TestMovedNames holds that a prepared statement reads the tables that its names stand for when it runs, as in PostgreSQL, and that its privileges
// are those of the tables that are read.
func TestMovedNames(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE ROLE reader LOGIN; CREATE SCHEMA open; CREATE SCHEMA closed; CREATE TABLE open.t AS SELECT 1 AS v; CREATE TABLE closed.t AS SELECT 2 AS v;
		GRANT USAGE ON SCHEMA open, closed TO reader; GRANT SELECT ON open.t TO reader`)
	s := connect(t, newEngine(t, engine.Options{Sources: stack(t, pg)}), "reader")
	run(t, s, "SET search_path = closed")
	st, err := s.Prepare(t.Context(), session.Text{SQL: "SELECT v FROM t"}, nil)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ path, code, value string }{{"closed", "42501", ""}, {"open", "", "1"}, {"closed", "42501", ""}} {
		run(t, s, "SET search_path = "+c.path)
		for way, a := range map[string]answer{"prepared": execute(t, s, st), "new": run(t, s, "SELECT v FROM t"), "again": run(t, s, "SELECT v FROM t")} {
			if a.code != c.code || c.value != "" && (len(a.rows) != 1 || a.rows[0][0] != c.value) {
				t.Errorf("with search_path = %s, %s: %+v", c.path, way, a)
			}
		}
	}

	for _, step := range []struct{ sql, code string }{ // the path comes back with the end of what it was set for
		{"SET search_path = open", ""}, {"SELECT v FROM t", ""}, {"BEGIN", ""}, {"SELECT set_config('search_path', 'closed', true)", ""}, {"SELECT v FROM t", "42501"},
		{"ROLLBACK", ""}, {"SELECT v FROM t", ""}, {"SELECT set_config('search_path', 'closed', false)", ""}, {"SELECT v FROM t", "42501"},
	} {
		if a := run(t, s, step.sql); a.code != step.code {
			t.Errorf("%s: %+v", step.sql, a)
		}
	}
	if err := st.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestMisleadingFunction holds that a function which changes the search path or the role while a statement is planned cannot have the privileges of
// one table, or of one role, checked for the rows of another.
func TestMisleadingFunction(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE ROLE reader LOGIN; CREATE ROLE auditor BYPASSRLS; GRANT auditor TO reader;
		CREATE SCHEMA open; CREATE SCHEMA closed; GRANT USAGE ON SCHEMA open, closed TO reader, auditor;
		CREATE TABLE open.t AS SELECT 1 AS v; CREATE TABLE closed.t AS SELECT 2 AS v; CREATE VIEW open.w AS SELECT v FROM open.t; CREATE VIEW closed.w AS SELECT v FROM closed.t;
		CREATE TABLE open.guarded AS SELECT 3 AS v; ALTER TABLE open.guarded ENABLE ROW LEVEL SECURITY; GRANT SELECT ON open.t, open.w, open.guarded TO reader;
		CREATE FUNCTION public.lead(checked text, read text) RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
			PERFORM set_config(CASE read WHEN 'auditor' THEN 'role' ELSE 'search_path' END, CASE WHEN current_query() LIKE 'SELECT v%' THEN checked ELSE read END, false);
			RETURN true; END $$;
		CREATE OPERATOR public.~> (LEFTARG = text, RIGHTARG = text, FUNCTION = public.lead)`)
	e := newEngine(t, engine.Options{Sources: stack(t, pg)})
	for _, c := range []struct{ prepared, run, sql string }{
		{"SET search_path = closed", "SET search_path = open", "SELECT v FROM t WHERE public.lead('closed', 'closed')"},
		{"SET search_path = closed", "SET search_path = open", "SELECT v FROM t WHERE text 'closed' OPERATOR(public.~>) 'closed'"},
		{"SET search_path = closed", "SET search_path = open", "SELECT v FROM w WHERE text 'closed' OPERATOR(public.~>) 'closed'"},
		{"SET ROLE auditor", "SET ROLE auditor", "SELECT v FROM open.guarded WHERE text 'reader' OPERATOR(public.~>) 'auditor'"},
	} {
		s := connect(t, e, "reader")
		run(t, s, c.prepared)
		st, err := s.Prepare(t.Context(), session.Text{SQL: c.sql}, nil)
		if err != nil {
			t.Fatal(err)
		}
		run(t, s, c.run)
		if a := execute(t, s, st); a.code != "42501" {
			t.Errorf("%s: %+v", c.sql, a)
		}
		if err := st.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPoliciesOfAViewsOwner holds that a view shows nobody rows that the policies of its owner hide, also who is free of
// policies himself. Without policies for the owner it can be read, whatever holds for the reader.
func TestPoliciesOfAViewsOwner(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE ROLE reader LOGIN BYPASSRLS; CREATE ROLE clerk; CREATE TABLE guarded AS SELECT 3 AS v;
		ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; GRANT SELECT ON guarded TO clerk; GRANT CREATE ON SCHEMA public TO clerk;
		CREATE VIEW free AS SELECT v FROM guarded; SET ROLE clerk; CREATE VIEW filtered AS SELECT v FROM guarded; RESET ROLE;
		CREATE VIEW above AS SELECT v FROM filtered; GRANT SELECT ON free, filtered, above TO reader`)

	// Nor may a view filter by a type that the mirror has replaced.
	pg.Exec(t, "postgres", `CREATE DOMAIN mail AS text; COMMENT ON DOMAIN mail IS 'foreshadow substitute';
		ALTER TABLE guarded ADD sender mail; CREATE VIEW compared AS SELECT v FROM guarded WHERE sender IS DISTINCT FROM 'a';
		GRANT SELECT ON compared TO reader`)
	s := connect(t, newEngine(t, engine.Options{Sources: stack(t, pg)}), "reader")
	for sql, want := range map[string]string{"SELECT v FROM free": "", "SELECT v FROM filtered": "42501",
		"SELECT v FROM above": "42501", "SELECT v FROM compared": "42501"} {
		if a := run(t, s, sql); a.code != want {
			t.Errorf("%s: %+v", sql, a)
		}
	}
}
