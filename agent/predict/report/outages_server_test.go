package report

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/forecast"
)

// passDays makes a report the previous one, by way of a file with a byte order mark, and moves its readings into the past.
func (d *database) passDays(t *testing.T, days int) {
	t.Helper()
	var out strings.Builder
	path := filepath.Join(t.TempDir(), "report.json")
	err := errors.Join(d.read(t).Write(&out, "json"), os.WriteFile(path, []byte("\ufeff"+out.String()), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	if d.Previous, err = Load(path); err != nil {
		t.Fatal(err)
	}
	for _, readings := range d.Previous.History.Readings {
		for i := range readings {
			readings[i].At = readings[i].At.AddDate(0, 0, -days)
		}
	}
}

func crash(t *testing.T, d *database) {
	if d.Version() < 15 {
		t.Skip("SKIPPED: PostgreSQL 14 does not show a crash of the whole server")
	}
	if err := errors.Join(d.Quit(t.Context()), d.Start(t.Context())); err != nil {
		t.Fatal(err)
	}
	d.await(t, "SELECT count(*) = 1 FROM pg_stat_activity WHERE backend_type = 'walwriter'")
}

// refusesPasswordTomorrow gives the role app the expiry that reader will have in a day, and logs in with its password.
func refusesPasswordTomorrow(t *testing.T, d *database) bool {
	d.psql(t, `SELECT rolvaliduntil - interval '1 day' AS until, current_setting('hba_file') AS hba
		FROM pg_roles WHERE rolname = 'reader' \gset
		ALTER ROLE app PASSWORD 'secret' VALID UNTIL :'until';
		COPY (VALUES ('local all app password'), ('local all all trust')) TO :'hba'; SELECT pg_reload_conf()`)
	isRefused := func(password string) bool {
		return d.Command(t.Context(), "psql", "-Xwc", "", d.Server.DSN("app", d.name)+" password="+password).Run() != nil
	}
	pacetest.Eventually(t, "the server checks passwords", func() bool { return isRefused("wrong") })
	return isRefused("secret")
}

func serverOutages() []outage {
	return []outage{{
		name: "password expires", cheap: true,
		healthy: run("ALTER ROLE app VALID UNTIL 'tomorrow'; ALTER ROLE reader VALID UNTIL 'infinity'"), // app is not in use
		broken: run(`SELECT now() + '1 day' AS until \gset
			ALTER ROLE reader VALID UNTIL :'until'`),
		want: "critical password reader", repair: run("ALTER ROLE reader VALID UNTIL '2999-01-01'"),
		fails: refusesPasswordTomorrow,
	}, {
		name: "repeated crashes", cheap: true,
		healthy: func(t *testing.T, d *database) {
			crash(t, d)
			d.passDays(t, 1)
			d.Restart(t)
			d.passDays(t, 1)
		},
		broken: crash, want: "warning crash_recovery server .* at least 2 crashes",
		repair: func(t *testing.T, d *database) {
			d.Restart(t)
			d.passDays(t, 40)
		},
	}, {
		name: "idle transaction blocks a session", cheap: true,
		healthy: func(t *testing.T, d *database) { d.session(t, "BEGIN; SELECT pg_advisory_xact_lock(1)") },
		broken: func(t *testing.T, d *database) {
			d.IdleTransaction = time.Microsecond
			d.startClient(t, "psql", "-Xc", "SELECT pg_advisory_lock(1)")
			d.await(t, "SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'")
		},
		want: "critical idle_transaction .* already waiting",
	}, {
		name: "idle transactions leak", cheap: true,
		healthy: func(t *testing.T, d *database) {
			d.psql(t, "CREATE TABLE t ()")
			for range 5 {
				d.session(t, "BEGIN; TABLE t")
			}
			d.session(t, "BEGIN; INSERT INTO t DEFAULT VALUES")
		},
		broken: func(t *testing.T, d *database) {
			d.IdleTransaction = time.Microsecond
			d.session(t, "BEGIN")
			d.Acknowledgments = append(d.Acknowledgments, forecast.Acknowledgment{Kind: "idle_transaction",
				Object: d.read(t).Findings[0].Processes[6], Until: time.Now().Add(day)})
			if got := kinds(d.read(t)); len(got) != 1 {
				t.Errorf("findings = %q, want one", got)
			}
		},
		want: "warning idle_transaction .* 6 old transactions", again: "no listed transaction",
		fails: holds("SELECT count(*) > 0 FROM pg_locks WHERE relation = 't'::regclass"),
	}}
}

func TestOutagesOfACertificate(t *testing.T) {
	t.Parallel()
	pg := pgtest.StartWith(t, postgres.Options{Port: pgtest.FreePort(t),
		HBA: "local all all trust\nhostssl all all 127.0.0.1/32 trust\n"})
	dsn := fmt.Sprintf("host=127.0.0.1 port=%d user=postgres dbname=postgres sslmode=require", pg.Port())
	d := &database{pg, testOptions(dsn), "postgres"}
	for days, want := range map[int]string{90: "[]", 1: "[certificate server]"} {
		d.Exec(t, d.name, fmt.Sprintf("COPY (SELECT WHERE false) TO PROGRAM 'openssl req -x509 -newkey ec -nodes -subj /CN=db "+
			"-pkeyopt ec_paramgen_curve:P-256 -days %d -out server.crt -keyout server.key'", days))
		d.Exec(t, d.name, "ALTER SYSTEM SET ssl = on")
		d.Exec(t, d.name, "SELECT pg_reload_conf()")
		pacetest.Eventually(t, "the findings are "+want, func() bool {
			r, err := Read(t.Context(), d.Options)
			return err == nil && fmt.Sprint(kinds(r)) == want && r.Due(day) == (days == 1)
		})
	}
}
