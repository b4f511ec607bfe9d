package objects_test

import (
	"fmt"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/builder/objects"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/pgtest"
)

//suite:newest
func TestCompareNamesEachChangedObject(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", `CREATE TABLE t (id serial PRIMARY KEY, a text, b int); CREATE INDEX by_a ON t (a);
		CREATE TABLE p (id int PRIMARY KEY REFERENCES t) PARTITION BY LIST (id); CREATE TABLE r (id int REFERENCES p);
		CREATE DOMAIN d AS int; CREATE TYPE pair AS (x int); CREATE TYPE span AS RANGE (subtype = float8);
		CREATE AGGREGATE total(int) (sfunc = int4pl, stype = int); CREATE SEQUENCE counter;
		CREATE MATERIALIZED VIEW m AS SELECT 1; CREATE STATISTICS s ON id, a FROM t`)
	conn := server.Conn(t, "postgres")
	if _, err := conn.Exec(t.Context(), "SET search_path = pg_catalog"); err != nil {
		t.Fatal(err)
	}
	read := func() []catalog.Object {
		list, err := catalog.Objects(t.Context(), conn.PgConn())
		if err != nil {
			t.Fatal(err)
		}
		return list
	}

	for _, c := range []struct{ sql, want string }{
		{"INSERT INTO t DEFAULT VALUES; ANALYZE t; REINDEX TABLE t; COMMENT ON TABLE t IS 'x'; CREATE ROLE x", ""},
		{"CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)", ""},
		{"CREATE INDEX own ON p1 (id)", "public.p1: index public.own was added []"},
		{"DROP INDEX by_a", "public.t: index public.by_a was dropped []"},
		{"ALTER TABLE t ADD c int NOT NULL DEFAULT 1", "public.t: column public.t.c was added []"},
		{"ALTER TABLE t ALTER a SET DEFAULT 'secret'", "public.t: column public.t.a had its default added []"},
		{"ALTER TABLE t DROP b, ADD b int", "public.t: column public.t.b was dropped and added again []"},
		{"GRANT SELECT (a) ON t TO x", "public.t: access to public.t was changed []"},
		{"CREATE TABLE u (id int PRIMARY KEY REFERENCES t)",
			"public.u: public.u was added []; public.u: constraint public.u.u_id_fkey was added [t]"},
		{"DROP TABLE u", "public.u: public.u was dropped []"},
		{"CREATE VIEW v AS SELECT id FROM t", "public.v: view public.v was added [t]"},
		{"CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT id FROM t'", ": function public.f() was added [t]"},
		{"ALTER DOMAIN d ADD CHECK (VALUE > 0)", ": type public.d was changed []"},
		{`CREATE COLLATION bytes FROM "C"`, ": collation public.bytes was added []"},
	} {
		var snapshot objects.Snapshot
		for _, o := range read() {
			snapshot.Objects = append(snapshot.Objects, o.Signature)
		}
		server.Exec(t, "postgres", c.sql)

		var lines []string
		for _, d := range snapshot.Compare(read()) {
			lines = append(lines, fmt.Sprint(d.Table, ": ", strings.TrimSuffix(d.String(), "on the primary"), d.Related))
		}
		if got := strings.Join(lines, "; "); got != c.want {
			t.Errorf("%s: differences = %q, want %q", c.sql, got, c.want)
		}
	}
}
