package mirror

import (
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/restore"
)

func TestDatabaseIsCreatedWithoutItsMissingCollation(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	admin, err := pgconn.Connect(t.Context(), p.DSN("postgres", "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close(t.Context())
	g := &generation{server: privateServer{p.Server}}
	if err := g.createDatabase(t.Context(), admin, database{Name: "shop", Encoding: "UTF8", Collate: "xx_XX.UTF-8",
		Ctype: "xx_XX.UTF-8", Provider: "c"}); err != nil {
		t.Fatal(err)
	}
	if got := p.Query(t, "shop", "SELECT current_setting('foreshadow.missing_collation')")[0][0]; got != "xx_XX.UTF-8" {
		t.Errorf("missing collation = %q, want xx_XX.UTF-8", got)
	}
	if len(g.info.Warnings) != 1 {
		t.Errorf("warnings: %q, want one", g.info.Warnings)
	}
}

func TestReadsServerAndDatabaseSettings(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t, "IntervalStyle=iso_8601")
	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", "ALTER DATABASE shop SET TimeZone = 'Europe/Rome'")
	var src source
	if err := src.readDatabase(t.Context(), p.Conn(t, "shop"), "shop", true); err != nil {
		t.Fatal(err)
	}
	d := src.databases[0].Defaults
	if len(d.Stored) != 1 || !slices.Equal(d.Stored[0].Values, []string{"TimeZone=Europe/Rome"}) ||
		d.Server["IntervalStyle"] != "iso_8601" {
		t.Errorf("settings: %+v, want the database's TimeZone and the server's IntervalStyle", d)
	}
	if hidden := d.hidden(); len(hidden) > 0 {
		t.Errorf("hidden server settings = %q, want none", hidden)
	}
}

func TestRoleAndTableNamesAreNotExecuted(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	const name = "a;\nCREATE TABLE made_by_a_role ();\n$$\\--"
	g := &generation{server: privateServer{p.Server}}
	g.restoreRoles(t.Context(), p.Conn(t, "postgres").PgConn(), &source{roles: []role{{Name: name, OID: "20000"}}})
	if len(g.info.Warnings) > 0 {
		t.Errorf("warnings: %q, want none", g.info.Warnings)
	}
	const found = `SELECT to_regclass('made_by_a_role') IS NULL, count(*) FROM pg_roles WHERE rolname = $1`
	if got := p.Query(t, "postgres", found, name)[0]; got[0] != "t" || got[1] != "1" {
		t.Errorf("table is absent = %s, roles = %s; want t and 1", got[0], got[1])
	}
	p.Exec(t, "postgres", "DO $$BEGIN ASSERT "+textArray([]string{name})+" = ARRAY(SELECT rolname::text FROM pg_roles "+
		"WHERE oid >= 16384); END$$")
	for _, newline := range []string{"\n", "\r"} {
		d := database{Locked: []lockedTable{{Name: "a" + newline + "CREATE TABLE made_by_a_table (); --", Privileges: "SELECT 1;\n"}}}
		if got := restore.Entries(d.lockedPrivileges()); len(got) != 2 || got[1].Kind != "ACL" {
			t.Errorf("privileges of a locked table: %+v, want a single ACL entry", got)
		}
	}
}
