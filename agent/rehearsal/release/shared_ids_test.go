package release

import (
	"context"
	"strings"
	"testing"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/forecast"
)

const lookalikesSQL = `CREATE SCHEMA tenant; SET search_path = public;
CREATE TABLE bills (id int PRIMARY KEY, total int, old text);
CREATE TABLE tenant.bills (LIKE bills INCLUDING ALL);
CREATE TABLE offers (id int PRIMARY KEY, price numeric, old text);
CREATE TABLE unused (LIKE offers INCLUDING ALL);
CREATE TABLE kinds (id bigint PRIMARY KEY, price numeric);
CREATE TABLE items (id bigint, kind int REFERENCES kinds);
INSERT INTO bills SELECT i, i FROM generate_series(1, 100) i;
INSERT INTO offers SELECT id, total FROM bills; INSERT INTO kinds VALUES (1);`

// startLookalikes returns the source of a primary on which the statements on offers and tenant.bills are partly hidden.
func startLookalikes(t *testing.T) rehearsal.Source {
	primary := pgtest.Start(t)
	conn := primary.Conn(t, "postgres")
	for _, sql := range []string{"CREATE EXTENSION pg_stat_statements;" + lookalikesSQL, strings.Repeat(`
		SELECT o.total FROM public.bills o WHERE o.id = 7; SELECT o.price FROM offers o WHERE o.id = 7;
		SELECT count(*) FROM offers; INSERT INTO items VALUES (1, 1); SELECT i.kind FROM items i;
		UPDATE public.bills SET old = 'a' WHERE id = 7; UPDATE tenant.bills SET old = 'a' WHERE id = 7;`, 100),
		"SELECT pg_stat_force_next_flush()"} {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}

	usage, err := catalog.Values[forecast.RoleUsage](t.Context(), conn, `SELECT json_build_object('Fingerprint',
		queryid::text, 'Text', query, 'Calls', calls, 'Rows', rows, 'Ms', 1) FROM pg_stat_statements WHERE calls >= 100`)
	if err != nil {
		t.Fatal(err)
	}
	return rehearsal.Source{SystemID: "1", Usage: func() []forecast.RoleUsage { return usage },
		Activity: func(ctx context.Context) ([]catalog.Activity, error) { return catalog.ReadActivity(ctx, conn) }}
}

func TestHiddenStatementsPreventAPass(t *testing.T) {
	t.Parallel()
	if pgtest.Major(t) < 18 {
		t.Skip("SKIPPED: statements on different tables share query IDs since PostgreSQL 18")
	}
	source := startLookalikes(t)
	instance := newTestInstance(t)
	instance.Run("next", "GRANT CREATE ON DATABASE next TO foreshadow_approver; SET ROLE foreshadow_approver;"+lookalikesSQL)
	r := newTestRunner(t, instance)
	r.Source = func(string) (rehearsal.Source, error) { return source, nil }

	const dismissed = "drops or changes column tenant.bills.total"
	for script, harm := range map[string]string{
		"ALTER TABLE offers DROP price":                       "drops or changes column public.offers.price",
		"ALTER TABLE offers DROP CONSTRAINT offers_pkey":      "drops or changes constraint public.offers.offers_pkey",
		"UPDATE offers SET price = NULL":                      "loses data of public.offers.price",
		"ALTER TABLE tenant.bills RENAME TO old":              "drops or changes table tenant.bills",
		"ALTER TABLE tenant.bills ADD CHECK (old <> 'a')":     "adds constraint tenant.bills.bills_old_check",
		"LOCK tenant.bills IN SHARE MODE; SELECT pg_sleep(1)": "locks tenant.bills",
		`ALTER TABLE offers DROP old, ADD note text; DROP TABLE unused; ALTER TABLE kinds DROP price;
		ALTER TABLE tenant.bills DROP total, ADD n int NOT NULL DEFAULT 0`: "",
	} {
		params := map[string]string{"duration": "1ms", "max_block": "1 min", "dismiss": dismiss.ID(dismissed)}
		if strings.HasPrefix(harm, "locks") {
			params["max_block"] = "100ms"
		}
		got, err := Run(t.Context(), r, Request{Instance: "next", Script: script, Params: params})
		if err != nil {
			t.Fatal(err)
		}

		want := rehearsal.Unknown
		if harm == "" {
			want = rehearsal.Pass
		}
		claimsAll := strings.Contains(got.Details().String(), "100 %")
		if got.Verdict != want || !strings.Contains(got.Reason, harm) || claimsAll != (harm == "") {
			t.Errorf("%s: got %s: %s (%s), want %s: %s", script, got.Verdict, got.Reason, got.Details(), want, harm)
		}
	}
}
