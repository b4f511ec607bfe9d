package capture

import (
	"net"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

func TestRemediesSuitManagedServices(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "wal_level=replica")
	pg.Exec(t, "postgres", "CREATE TABLE secret (id int PRIMARY KEY); ALTER TABLE secret ENABLE ROW LEVEL SECURITY")
	for _, at := range []struct{ roles, logical, keep, replicate string }{
		{"rds_superuser, rds_replication", "rds.logical_replication to 1 in the DB parameter group",
			"max_slot_wal_keep_size to 20GB in the DB parameter group", "GRANT rds_replication"},
		{"cloudsqlsuperuser", "cloudsql.logical_decoding to on", "database flags", "REPLICATION;"},
		{"alloydbsuperuser", "alloydb.logical_decoding to on", "database flags", "REPLICATION;"},
		{"neon_superuser", "enable logical replication in the project", "if Neon offers it", "REPLICATION;"},
		{"azure_pg_admin", "wal_level to logical in the server parameters", "this setting is fixed", "REPLICATION;"},
	} {
		roles := strings.Split(at.roles, ", ")
		pg.Exec(t, "postgres", "CREATE ROLE "+strings.Join(roles, "; CREATE ROLE ")+
			"; CREATE ROLE master LOGIN CREATEROLE; GRANT "+at.roles+
			" TO master WITH ADMIN OPTION; CREATE ROLE agent LOGIN; CREATE ROLE owner ADMIN master; "+
			"ALTER TABLE secret OWNER TO owner; GRANT SELECT ON secret TO agent")
		found := check(t, pg.DSN("agent", "postgres"))
		finding(t, found, "wal_level is replica", at.logical)
		finding(t, found, "max_slot_wal_keep_size", at.keep)
		finding(t, found, "lacks the REPLICATION attribute", at.replicate)
		finding(t, found, "without event triggers", "as a member of "+roles[0])
		for _, f := range found {
			if strings.Contains(f.Remedy, "ALTER SYSTEM") || strings.Contains(f.Remedy, "as a superuser") {
				t.Errorf("%s: only a superuser could: %s", roles[0], f.Remedy)
			}
		}

		if roles[0] == "rds_superuser" {
			pg.Exec(t, "postgres", "SET ROLE master; GRANT rds_replication TO agent; RESET ROLE")
		} else {
			pg.Exec(t, "postgres", "ALTER ROLE agent REPLICATION") // which the service allows its administrators
		}
		finding(t, found, `"secret" has row-level security`, `GRANT owner TO "agent"`)
		pg.Exec(t, "postgres", "SET ROLE master; GRANT owner TO agent; RESET ROLE")
		found = check(t, pg.DSN("agent", "postgres"))
		if level(found, "REPLICATION") != "" || level(found, "row-level security") != "" {
			t.Errorf("%s: the remedies did not help: %q", roles[0], found)
		}
		pg.Exec(t, "postgres", "ALTER TABLE secret OWNER TO postgres; DROP OWNED BY agent; DROP ROLE agent, owner, master, "+at.roles)
	}
}

// The Patroni test in agent/e2e runs these commands.
func TestRemediesSuitClusterManagers(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "wal_level=replica")
	dsn := pg.DSN("postgres", "postgres")
	pg.Exec(t, "postgres", "CREATE ROLE supabase_admin")
	finding(t, check(t, dsn), "max_slot_wal_keep_size", "supabase postgres-config update")
	if _, err := pg.Conn(t, "postgres").Exec(t.Context(), "SET application_name = 'Patroni heartbeat'"); err != nil {
		t.Fatal(err)
	}
	found := check(t, dsn)
	finding(t, found, "wal_level is replica", "patronictl edit-config --force -p 'wal_level=logical' # then restart")
	finding(t, found, "Patroni runs this primary", `-s 'slots.foreshadow={type: logical, plugin: pgoutput, database: "postgres"}'`)
	pg.Exec(t, "postgres", "CREATE ROLE _crunchyrepl")
	found = check(t, dsn)
	finding(t, found, "max_slot_wal_keep_size", "in spec.patroni.dynamicConfiguration.postgresql.parameters")
	finding(t, found, "Patroni runs this primary", "spec.patroni.dynamicConfiguration: {slots: {foreshadow: {type: logical")
	pg.Exec(t, "postgres", "ALTER DATABASE postgres SET cnpg.config_sha256 = 'a1'")
	found = check(t, dsn)
	finding(t, found, "max_slot_wal_keep_size", "to 20GB in spec.postgresql.parameters")
	finding(t, found, "pg_stat_statements is not installed", "set pg_stat_statements.max")
}

func TestLocalProxyNeedsNoCertificate(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"127.0.0.1": false, "10.1.2.3": true} {
		if got := unverified(at{&net.TCPAddr{IP: net.ParseIP(address)}}, nil); got != want {
			t.Errorf("%s without TLS: %t; want %v", address, got, want)
		}
	}
}

// at is a connection of which only the other end is known.
type at struct{ address net.Addr }

func (a at) RemoteAddr() net.Addr { return a.address }
