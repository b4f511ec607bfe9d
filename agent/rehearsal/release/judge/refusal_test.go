package judge

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/pgtest"
)

func TestRefusalsHideRowValuesAndExcuseMissingExtensions(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for _, c := range []struct {
		sql, want string
		unjudged  bool
	}{
		{"SELECT phone::int FROM t", `value "..." is out of range for type integer (SQLSTATE 22003)`, false},
		{"SELECT ('x' || phone)::int FROM t", `invalid input syntax for type integer: "..." (SQLSTATE 22P02)`, false},
		{"SELECT to_date('x' || phone, 'YYYY') FROM t", `invalid value "..." (SQLSTATE 22007)`, false},
		{"SELECT now() AT TIME ZONE ('x' || phone) FROM t", `time zone "..." not recognized (SQLSTATE 22023)`, false},
		{"SELECT make_date(2020, 13, left(phone, 5)::int) FROM t", `date field value out of range: ... (SQLSTATE 22008)`, false},
		{"SELECT missing FROM t", `column "missing" does not exist (SQLSTATE 42703)`, false},
		{"CREATE EXTENSION nowhere", "", true},
	} {
		_, err := server.Conn(t, "postgres").Exec(t.Context(), "WITH t AS (SELECT '4915551234567' AS phone) "+c.sql)
		if c.unjudged {
			_, err = server.Conn(t, "postgres").Exec(t.Context(), c.sql)
		}
		var e *pgconn.PgError
		if !errors.As(err, &e) {
			t.Fatalf("%s: %v, want an error of PostgreSQL", c.sql, err)
		}
		cause, _ := (&MigrationFacts{Err: e, MigrationRole: "ci"}).environmentCause()
		if got := Refusal(e); c.want != "" && got != c.want || (cause != "") != c.unjudged {
			t.Errorf("%s: %s, %v; %+v; want %q, unjudged = %t",
				c.sql, got, cause, e, c.want, c.unjudged)
		}
	}
}

func TestErrorsForLackOfAnotherServerAreExcused(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", `CREATE EXTENSION dblink; CREATE EXTENSION postgres_fdw; CREATE FOREIGN DATA WRAPPER disabled;
		CREATE SERVER unhandled FOREIGN DATA WRAPPER disabled; CREATE FOREIGN TABLE unhandled (a int) SERVER unhandled;
		CREATE SERVER unmapped FOREIGN DATA WRAPPER postgres_fdw; CREATE FOREIGN TABLE unmapped (a int) SERVER unmapped`)

	for sql, want := range map[string]bool{
		"TABLE unhandled": true,
		"TABLE unmapped":  true,
		"IMPORT FOREIGN SCHEMA public FROM SERVER unhandled INTO public":   true,
		"ALTER USER MAPPING FOR PUBLIC SERVER unmapped OPTIONS (user 'a')": true,
		"DROP USER MAPPING FOR PUBLIC SERVER unmapped":                     true,
		"SELECT dblink_connect('host=" + t.TempDir() + "')":                true,
		"DROP SERVER missing":                        false,
		"DO $$ BEGIN RAISE SQLSTATE '08001'; END $$": false,
	} {
		_, err := server.Conn(t, "postgres").Exec(t.Context(), sql)
		e, isOfServer := errors.AsType[*pgconn.PgError](err)
		if !isOfServer {
			t.Fatalf("%s: %v, want an error of PostgreSQL", sql, err)
		}
		if cause, _ := (&MigrationFacts{Err: e}).environmentCause(); (cause != "") != want {
			t.Errorf("%s: cause = %q for %v in %s, want excused = %t", sql, cause, e, e.Routine, want)
		}
	}
}
