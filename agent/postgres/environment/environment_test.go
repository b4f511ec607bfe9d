package environment

import (
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/pgtest"
)

const (
	schemaSQL = `CREATE ROLE deploy LOGIN; CREATE TABLE "Orders" (id int PRIMARY KEY, note text); ALTER TABLE "Orders" OWNER TO deploy;
		CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'no'; END$$;`

	environmentSQL = `CREATE PUBLICATION warehouse FOR TABLE "Orders" WITH (publish = 'insert, update');
		CREATE PUBLICATION everything FOR ALL TABLES; ALTER PUBLICATION warehouse OWNER TO deploy;
		ALTER ROLE deploy SET statement_timeout = '7s'; ALTER ROLE deploy SET search_path = "$user", "A b";
		ALTER ROLE deploy SET app.token = 'secret'; ALTER DATABASE postgres SET lock_timeout = '3s';
		CREATE EVENT TRIGGER refuse ON ddl_command_start WHEN TAG IN ('DROP TABLE') EXECUTE FUNCTION refuse()`
)

func mustRead(t *testing.T, server *pgtest.Server) Environment {
	t.Helper()
	e, err := Read(t.Context(), server.Conn(t, "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func codeOf(err error) string {
	if e, isOfServer := errors.AsType[*pgconn.PgError](err); isOfServer {
		return e.Code
	}
	return ""
}

func TestCopyGetsTheEnvironmentOfProduction(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	primary.Exec(t, "postgres", schemaSQL+environmentSQL)
	want := mustRead(t, primary)
	if slices.ContainsFunc(want.Settings, func(s Setting) bool { return s.Value == "secret" }) {
		t.Errorf("settings = %v, want no custom setting", want.Settings)
	}

	candidate := pgtest.Start(t)
	candidate.Exec(t, "postgres", schemaSQL)
	conn := candidate.Conn(t, "postgres")
	if omissions, err := want.Apply(t.Context(), conn); err != nil || len(omissions) > 0 {
		t.Fatalf("Apply: got %v, %v; want no omission", omissions, err)
	}
	if diff := cmp.Diff(want.Publications, mustRead(t, candidate).Publications); diff != "" || len(want.Publications) != 2 {
		t.Errorf("%d publications, which differ (-want +got):\n%s", len(want.Publications), diff)
	}
	if omissions, err := want.CreateEventTriggers(t.Context(), conn); err != nil || len(omissions) > 0 {
		t.Fatalf("CreateEventTriggers: got %v, %v; want no omission", omissions, err)
	}

	deploy, err := pgx.Connect(t.Context(), candidate.DSN("deploy", "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer deploy.Close(t.Context())
	var settings string
	const settingsSQL = `SELECT concat_ws('|', current_setting('statement_timeout'), current_setting('lock_timeout'),
		current_setting('search_path'))`
	if err := deploy.QueryRow(t.Context(), settingsSQL).Scan(&settings); err != nil || settings != `7s|3s|"$user", "A b"` {
		t.Errorf("settings of the role = %s, %v; want those of production", settings, err)
	}
	if _, err := deploy.Exec(t.Context(), `DROP TABLE public."Orders"`); codeOf(err) != "P0001" {
		t.Errorf("DROP TABLE: got %v, want the error of the event trigger", err)
	}

	const ddl = "CREATE TABLE public.notes ()"
	if _, err := conn.Exec(t.Context(), ddl); codeOf(err) != SuperuserRefused {
		t.Errorf("DDL of a superuser: got %v, want SQLSTATE %s", err, SuperuserRefused)
	}
	if err := DisableEventTriggers(t.Context(), conn); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Exec(t.Context(), ddl); err != nil {
		t.Errorf("DDL of a superuser without event triggers: %v", err)
	}
}

func TestEventTriggerWithoutItsFunctionIsAnOmission(t *testing.T) {
	t.Parallel()
	e := Environment{EventTriggers: []EventTrigger{{Name: "audit", Event: "sql_drop", Function: "public.missing()"}}}
	omissions, err := e.CreateEventTriggers(t.Context(), pgtest.Start(t).Conn(t, "postgres"))
	if err != nil || len(omissions) != 1 || omissions[0].Object != "event trigger audit" {
		t.Errorf("got %v, %v; want the omission of event trigger audit", omissions, err)
	}
}

func TestLockTableIsScaledToTheProcessesOfTheCopy(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	conn := server.Conn(t, "postgres")
	e := mustRead(t, server)
	if settings, err := e.LockSettings(t.Context(), conn); err != nil || settings != nil {
		t.Errorf("for the server itself: got %v, %v; want no settings", settings, err)
	}

	e.LockTable.Transactions *= 3
	if settings, err := e.LockSettings(t.Context(), conn); err != nil || settings["max_locks_per_transaction"] != "192" {
		t.Errorf("for three times as many processes: got %v, %v; want max_locks_per_transaction = 192", settings, err)
	}
}

func TestCopyGetsTheNamesOfInvalidIndexes(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	primary.Exec(t, "postgres", schemaSQL+`INSERT INTO "Orders" VALUES (1, 'a'), (2, 'a')`)
	const createIndex = `CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS "By note" ON public."Orders" (note)`
	if _, err := primary.Conn(t, "postgres").Exec(t.Context(), createIndex); codeOf(err) != "23505" {
		t.Fatalf("CREATE INDEX: got %v, want a duplicate key", err)
	}

	candidate := pgtest.Start(t)
	candidate.Exec(t, "postgres", schemaSQL)
	if _, err := mustRead(t, primary).Apply(t.Context(), candidate.Conn(t, "postgres")); err != nil {
		t.Fatal(err)
	}
	candidate.Exec(t, "postgres", createIndex)

	want := []InvalidIndex{{Name: "By note", Table: `public."Orders"`}}
	if got := mustRead(t, candidate).InvalidIndexes; !slices.Equal(got, want) {
		t.Errorf("invalid indexes after a second attempt = %v, want %v", got, want)
	}
}

func TestRoleWithoutPrivilegesAndWithAnyNameReadsTheEnvironment(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	primary.Exec(t, "postgres", schemaSQL+`CREATE ROLE "Ana@example.com";`+environmentSQL)
	conn := primary.Conn(t, "postgres")
	if _, err := conn.Exec(t.Context(), `SET SESSION AUTHORIZATION "Ana@example.com"`); err != nil {
		t.Fatal(err)
	}

	if got, err := Read(t.Context(), conn); err != nil || len(got.Publications) != 2 {
		t.Errorf("Read: got %+v, %v; want two publications", got, err)
	}
}

func TestOnlyThePublicationsOfAnAgentAreLeftOut(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	primary.Exec(t, "postgres", `CREATE PUBLICATION foreshadow; CREATE PUBLICATION foreshadow_inserts;
		CREATE PUBLICATION custom; COMMENT ON PUBLICATION custom IS 'read by foreshadow';
		CREATE PUBLICATION sales; CREATE PUBLICATION sales_inserts WITH (publish = 'insert, truncate')`)

	var got []string
	for _, p := range mustRead(t, primary).Publications {
		got = append(got, p.Name)
	}
	if want := []string{"sales", "sales_inserts"}; !slices.Equal(got, want) {
		t.Errorf("publications = %v, want %v", got, want)
	}
}
