package e2e

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

// checkSnapshots changes tables between the queries of a transaction, for each way to request one snapshot.
func checkSnapshots(t *testing.T, d *dev) {
	t.Helper()
	primary, other := d.onPrimary(t), d.connect(t, "analyst", "shop")
	exec := func(conn *pgx.Conn, sql string) {
		t.Helper()
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	exec(primary, `CREATE TABLE balances (id int PRIMARY KEY, amount int) PARTITION BY RANGE (id);
		CREATE TABLE all_balances PARTITION OF balances DEFAULT; INSERT INTO balances VALUES (1, 0);
		CREATE TABLE entries (amount int)`)

	const current = "SELECT amount, (SELECT count(*) FROM entries) FROM balances"
	queries := []string{current, "SELECT to_char(amount, '99') FROM balances", // the second runs in PostgreSQL
		"SELECT amount, valid_to FROM all_balances VERSIONS BETWEEN MINVALUE AND MAXVALUE ORDER BY 1",
		"SELECT count(*) FROM foreshadow.change_log WHERE relation = 'public.entries'"}
	awaitCapture := func() {
		t.Helper()
		eventually(t, "the commit is captured", func() bool { return shown(t, other, current) == shown(t, primary, current) })
	}
	check := func(conn *pgx.Conn, begin string) {
		t.Helper()
		awaitCapture()
		want := map[string]string{}
		for _, sql := range queries {
			eventually(t, "the history of the new tables is captured", func() bool {
				want[sql] = shown(t, other, sql)
				return !strings.HasPrefix(want[sql], "72000")
			})
		}

		exec(conn, begin)
		exec(conn, "SAVEPOINT first; SELECT FROM t; ROLLBACK TO first")
		exec(primary, "UPDATE balances SET amount = amount + 1; INSERT INTO entries VALUES (1)")
		awaitCapture()
		for _, sql := range queries {
			if got := shown(t, conn, sql); got != want[sql] {
				t.Errorf("after %s, %s = %s, want %s", begin, sql, got, want[sql])
			}
		}

		exec(conn, "COMMIT AND CHAIN")
		if got, want := shown(t, conn, current), shown(t, primary, current); got != want {
			t.Errorf("the transaction after %s sees %s, want %s", begin, got, want)
		}
		exec(conn, "COMMIT")
	}

	conn := d.connect(t, "analyst", "shop")
	check(conn, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	check(conn, "BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
	exec(conn, "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ")
	check(conn, "BEGIN")

	exec(primary, "ALTER ROLE analyst SET default_transaction_isolation = 'repeatable read'")
	eventually(t, "the role's default applies", func() bool {
		return d.value(t, "analyst", "shop", "SHOW transaction_isolation") == "repeatable read"
	})
	check(d.connect(t, "analyst", "shop"), "START TRANSACTION")
}
