package ingest

import (
	"fmt"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/cluster/pace/pacetest"
)

func TestUnreadableTableIsNotStoredUntilGranted(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE customers (id int PRIMARY KEY, address text); CREATE TABLE secrets (LIKE customers INCLUDING ALL); CREATE TABLE beat (n bigint PRIMARY KEY);
		INSERT INTO customers VALUES (1, 'first'), (2, 'first'); CREATE PUBLICATION foreshadow FOR TABLE customers, secrets, beat; CREATE PUBLICATION foreshadow_inserts WITH (publish = 'insert, truncate');
		CREATE ROLE readers; GRANT SELECT ON customers TO readers; CREATE ROLE fs LOGIN REPLICATION; GRANT SELECT ON beat TO fs; GRANT readers TO fs`)
	so := shadow.Options{Dir: t.TempDir()}
	launch := func() *agent { return launchAs(t, pg, pg.DSN("fs", "postgres"), so, Options{}) }
	a := launch()
	a.ready()
	known := func(want string) {
		t.Helper()
		a.catchUp()
		if got := a.text("SELECT coalesce(string_agg(after, ' ' ORDER BY lsn, seq), '') FROM log WHERE after LIKE '%address%'"); got != want {
			t.Errorf("the log has %s, want %s", got, want)
		}
	}

	leftOut := func(tables ...string) {
		t.Helper()
		pacetest.Eventually(t, "the tables are left out", func() bool {
			s := a.in.Status().LeftOut
			return strings.Count(s, "no SELECT privilege") == len(tables) && strings.Contains(s, strings.Join(tables, " (no SELECT privilege), "))
		})
	}

	leftOut("public.secrets")
	pg.Exec(t, "postgres", "INSERT INTO secrets VALUES (1, 'never'); UPDATE customers SET address = 'second' WHERE id = 1")
	const second = `{"id": 1, "address": "second"}`
	known(second)
	before := a.in.Status().Transactions
	for i, c := range []struct{ revoke, grant string }{
		{"REVOKE readers FROM fs", "GRANT readers TO fs"},
		{"REVOKE SELECT ON customers FROM readers", "GRANT SELECT ON customers TO readers"},
	} {
		pg.Exec(t, "postgres", c.revoke)
		leftOut("public.customers", "public.secrets")
		pg.Exec(t, "postgres", fmt.Sprintf("UPDATE customers SET address = 'hidden'; INSERT INTO customers VALUES (%d, 'hidden')", i+10))
		known(second)
		oid := a.oid("customers")
		if _, err := a.shadowed(oid, a.catchUp()); err == nil || !strings.Contains(err.Error(), "(not captured: no SELECT privilege)") {
			t.Errorf("reading the table: %v; want a mention of %q", err, "(not captured: no SELECT privilege)")
		}

		a.stop()
		a = launch()
		leftOut("public.customers", "public.secrets")
		pg.Exec(t, "postgres", "DELETE FROM customers WHERE id = 2")
		known(second)
		pg.Exec(t, "postgres", c.grant)
		leftOut("public.secrets")
		a.awaitEqual("customers")
		if l := a.lapses(); l != "public.customers" {
			t.Errorf("tables with gaps = %q, want public.customers", l)
		}
	}

	if now := a.in.Status().Transactions; now <= before+4 {
		t.Errorf("%d transactions after %d", now, before)
	}
	pg.Exec(t, "postgres", "UPDATE customers SET address = 'third' WHERE id = 1")
	known(second + ` {"id": 1, "address": "third"}`)
	a.awaitEqual("customers")
}
