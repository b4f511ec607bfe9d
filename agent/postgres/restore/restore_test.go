package restore_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/restore"

	"github.com/jackc/pgx/v5/pgconn"
)

// entry writes an entry as pg_dump does.
func entry(name, kind, sql string) string {
	return "--\n-- Name: " + name + "; Type: " + kind + "; Schema: public; Owner: x\n--\n\n" + sql + ";\n\n"
}

func TestRunSkipsFailuresAndReplacesMissingTypes(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	conn, err := pgconn.Connect(t.Context(), p.DSN("postgres", "shop"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())

	dump := "SELECT pg_catalog.set_config('search_path', '', false);\n" +
		entry("post", "EXTENSION", "CREATE EXTENSION no_such_extension") +
		entry("places", "TABLE", "CREATE TABLE public.places (id int, at public.geometry(Point,4326), "+
			"name text COLLATE pg_catalog.\"de_XX\")") +
		entry("helper()", "FUNCTION", "CREATE FUNCTION public.helper() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1'") +
		entry("outer()", "FUNCTION", "SET check_function_bodies = off; "+
			"CREATE FUNCTION public.outer_one() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT helper()'") +
		entry("computed", "TABLE", "CREATE TABLE public.computed (a int, "+
			"b int GENERATED ALWAYS AS (a + public.outer_one()) STORED)") +
		entry("broken", "VIEW", "CREATE VIEW public.broken AS SELECT nothing.x FROM public.nothing") +
		entry("s", "SUBSCRIPTION", "CREATE SUBSCRIPTION s CONNECTION 'host=nowhere' PUBLICATION p") +
		entry("files", "FOREIGN DATA WRAPPER",
			"CREATE FOREIGN DATA WRAPPER files;\n\n\nALTER FOREIGN DATA WRAPPER files OWNER TO no_superuser") +
		entry("fine", "TABLE", "CREATE TABLE public.fine (a int)")
	var said []string
	r := restore.Run{Conn: conn, BatchSize: 100, Replaced: func(object, _ string) { said = append(said, object) }}
	left, err := r.Do(t.Context(), restore.Entries(dump))
	if err != nil {
		t.Fatal(err)
	}

	var names []string
	for _, f := range left {
		names = append(names, f.Title()+": "+f.Reason())
	}
	if len(left) != 2 || left[0].Name != "post" && left[1].Name != "post" ||
		!strings.Contains(strings.Join(names, "\n"), `broken: relation "public.nothing" does not exist`) {
		t.Errorf("failures = %q, want the extension and the view", names)
	}

	if len(said) != 2 {
		t.Errorf("replaced: %q, want the type and the collation", said)
	}
	if got := p.Query(t, "shop", "SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class WHERE relkind = 'r' "+
		"AND relnamespace = 'public'::regnamespace")[0][0]; got != "computed fine places" {
		t.Errorf("tables: %s, want computed, fine and places", got)
	}
}

func TestTextThatResemblesADumpIsRestoredVerbatim(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	const header = "\n--\n-- Name: x; Type: TABLE; Schema: public; Owner: x\n--\n\n"
	var schema strings.Builder
	for i, text := range []string{
		header + "CREATE TABLE made_by_text ();\n",
		header[:len(header)-1] + "\nCREATE EVENT TRIGGER x;\n",
		"\n\\restrict x", // with what follows on its line
		"\nALTER FOREIGN DATA WRAPPER x OWNER TO y",
		"UPDATE pg_catalog.pg_class\nSET relfrozenxid = ",
		" OWNER TO foreshadow_mirror;",
	} {
		fmt.Fprintf(&schema, `CREATE TABLE t%d (a text DEFAULT '%s' CHECK (a <> '%[2]s')); COMMENT ON TABLE t%[1]d IS '%[2]s';
			CREATE TABLE t%[1]d_next (); COMMENT ON TABLE t%[1]d_next IS '; CREATE TABLE made_by_comment (); --';
			CREATE FUNCTION f%[1]d() RETURNS text LANGUAGE sql AS $$SELECT '%[2]s'$$;`, i, text)
	}

	dumped := func(database string) (all []restore.Entry) {
		dump, err := p.Command(t.Context(), "pg_dump", "--schema-only", database).Output()
		if err != nil {
			t.Fatal(err)
		}
		return restore.Entries(string(dump))
	}

	p.CreateDatabase(t, "shop")
	p.CreateDatabase(t, "restored")
	p.Exec(t, "shop", schema.String())
	entries := dumped("shop")
	r := restore.Run{Conn: p.Conn(t, "restored").PgConn()}
	if left, err := r.Do(t.Context(), entries); err != nil || len(left) > 0 {
		t.Errorf("failures = %v, %v; want none", left, err)
	}
	if got := dumped("restored"); !slices.Equal(got, entries) {
		t.Errorf("restored as\n%s\nwant\n%s", restore.Text(got), restore.Text(entries))
	}
}

func TestNamesOfReplacedTypesAreNotExecuted(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	dump := entry("a", "TABLE", `CREATE TABLE public.a (v public."x; CREATE TABLE made_by_a_name (); --"[])`) +
		entry("b", "TABLE", `CREATE TABLE public.b (v public.shape(Point,4326), t text DEFAULT 'public.shape('::text,
			u text DEFAULT ')); CREATE TABLE made_by_a_default (); --')`)
	r := restore.Run{Conn: p.Conn(t, "postgres").PgConn()}
	if left, err := r.Do(t.Context(), restore.Entries(dump)); err != nil || len(left) > 0 {
		t.Errorf("failures = %v, %v; want none", left, err)
	}
	if got := p.Query(t, "postgres", "SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class "+
		"WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace")[0][0]; got != "a b" {
		t.Errorf("tables: %s, want a and b", got)
	}
}

func TestGrantsOnFileFunctionsAreRemoved(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	p.CreateDatabase(t, "restored")
	p.Exec(t, "shop", `CREATE ROLE clerk; CREATE ROLE "other clerk"; CREATE ROLE watcher IN ROLE pg_monitor;
		GRANT EXECUTE ON FUNCTION lo_export(oid, text), lo_import(text, oid), pg_ls_dir(text) TO clerk;
		GRANT EXECUTE ON FUNCTION pg_read_file(text) TO clerk WITH GRANT OPTION; SET ROLE clerk;
		GRANT EXECUTE ON FUNCTION pg_read_file(text) TO "other clerk"; RESET ROLE;
		GRANT EXECUTE ON FUNCTION pg_stat_file(text), pg_read_binary_file(text) TO PUBLIC`)
	dump, err := p.Command(t.Context(), "pg_dump", "--schema-only", "shop").Output()
	if err != nil {
		t.Fatal(err)
	}
	p.Exec(t, "restored", restore.Guard)
	r := restore.Run{Conn: p.Conn(t, "restored").PgConn()}
	if left, err := r.Do(t.Context(), restore.Entries(string(dump))); err != nil || len(left) > 0 {
		t.Errorf("failures = %v, %v; want none", left, err)
	}

	const allowed = `SELECT string_agg(DISTINCT proname, ' ') FROM pg_proc WHERE has_function_privilege($1, oid, 'EXECUTE')
		AND proname IN ('lo_export', 'lo_import', 'pg_ls_dir', 'pg_read_file', 'pg_stat_file', 'pg_read_binary_file', 'pg_ls_logdir')`
	p.Exec(t, "restored", restore.Unguard)
	for role, want := range map[string]string{"clerk": pgtest.Null, "other clerk": pgtest.Null, "watcher": "pg_ls_logdir"} {
		if got := p.Query(t, "restored", allowed, role)[0][0]; got != want {
			t.Errorf("%s may call %s, want %s", role, got, want)
		}
	}
}

func TestFailureReasonsContainNoRowValues(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.Exec(t, "postgres", "CREATE TABLE people (mail text); INSERT INTO people VALUES ('ann@example.org'), ('ann@example.org')")
	r := restore.Run{Conn: p.Conn(t, "postgres").PgConn()}
	left, err := r.Do(t.Context(), []restore.Entry{
		{Name: "key", SQL: "ALTER TABLE people ADD UNIQUE (mail)"},
		{Name: "check", SQL: "ALTER TABLE people ADD CHECK (mail = '')"},
		{Name: "number", SQL: "CREATE INDEX ON people ((mail::int))"},
		{Name: "words", SQL: "DO $$ BEGIN RAISE EXCEPTION '% is odd', (SELECT min(mail) FROM people); END $$"},
	})
	if err != nil || len(left) != 4 {
		t.Fatalf("failures = %v, %v; want 4", left, err)
	}
	for _, f := range left {
		if text := f.Reason() + restore.Explain(fmt.Errorf("build: %w", f.Err)).Error(); strings.Contains(text, "ann") {
			t.Errorf("a value is shown: %s", text)
		}
	}
}

func TestSettingsAreRestoredUnlessSpecificToTheHost(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	d := restore.Database{StoredSettings: []restore.Settings{
		{Values: []string{`search_path="$user", "My Schema", public`, "app.note=it's \\ here", "TimeZone=Asia/Tokyo",
			"session_preload_libraries=no_such_library"}},
		{Role: "postgres", Values: []string{"work_mem=7MB"}},
		{Role: "nobody_here", Global: true, Values: []string{"work_mem=9MB"}},
	}, ServerSettings: restore.ServerSettings{"app.server": "it's \\ $$ here", "timezone": "No/Where",
		"DateStyle": "SQL, DMY"}}
	p.Exec(t, "shop", d.SettingsSQL())
	p.Restart(t)
	got := p.Query(t, "shop", "SELECT current_setting('search_path'), current_setting('app.note'), "+
		"current_setting('TimeZone'), current_setting('work_mem'), current_setting('app.server'), "+
		"current_setting('DateStyle')")[0]
	want := `"$user", "My Schema", public|it's \ here|Asia/Tokyo|7MB|it's \ $$ here|SQL, DMY`
	if strings.Join(got, "|") != want {
		t.Errorf("settings are %q, want %q", got, want)
	}
}
