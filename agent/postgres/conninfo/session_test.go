package conninfo_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/pgtest"
)

func TestSessionOverridesTimeoutsAndSetsKeepalives(t *testing.T) {
	t.Parallel()
	pg := pgtest.StartWith(t, postgres.Options{Port: pgtest.FreePort(t),
		HBA: "local all all trust\nhost all all 127.0.0.1/32 trust"})
	names := pg.Query(t, "postgres", `SELECT name FROM pg_settings WHERE name LIKE '%\_timeout' AND context = 'user'
	AND name NOT IN ('wal_sender_timeout', 'tcp_user_timeout')`)
	for _, name := range names {
		pg.Exec(t, "postgres", "ALTER DATABASE postgres SET "+name[0]+" = '77s'")
	}

	pg.Exec(t, "postgres", "ALTER ROLE postgres SET datestyle = 'German'; ALTER ROLE postgres SET jit = on")
	cfg, err := conninfo.Session(pg.DSN("postgres", "postgres")+" host=127.0.0.1 statement_timeout=5555",
		conninfo.Settings{"datestyle": "ISO, YMD", "lock_timeout": "1234"})
	if err != nil {
		t.Fatal(err)
	}

	for _, replication := range []string{"", "database"} {
		if replication != "" {
			cfg.RuntimeParams["replication"] = replication
		}
		c, err := pgconn.ConnectConfig(t.Context(), &cfg.Config)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(t.Context())

		want := map[string]string{"datestyle": "ISO, YMD", "jit": "off", "tcp_keepalives_idle": "10",
			"tcp_keepalives_interval": "5", "tcp_keepalives_count": "4", "tcp_user_timeout": "120000"}
		if replication != "" { // the agent may leave the stream unread while it is busy
			want["tcp_user_timeout"] = "0"
		}
		for _, name := range names {
			want[name[0]] = "0"
		}

		want["lock_timeout"] = "1234ms"
		for name, want := range want {
			r, err := c.Exec(t.Context(), "SHOW "+pgx.Identifier{name}.Sanitize()).ReadAll()
			if err != nil {
				t.Fatal(err)
			}
			if got := string(r[0].Rows[0][0]); got != want {
				t.Errorf("replication %q: %s is %q, want %q", replication, name, got, want)
			}
		}
	}
}
