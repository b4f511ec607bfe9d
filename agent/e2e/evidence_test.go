package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// evidence exports what two accounts have approved to be held, and verifies it with the key from the audit log.
func evidence(t *testing.T, d *dev) {
	d.decide(t, "CREATE SNAPSHOT q4 AS OF 'now' FOR TABLES customers")
	d.decide(t, "CREATE SNAPSHOT whole AS OF 'now'")
	if _, err := d.onPrimary(t).Exec(t.Context(), "UPDATE customers SET city = 'Atlantis' WHERE id = 1"); err != nil {
		t.Fatal(err)
	}
	if got := d.value(t, "analyst", "shop", "VERIFY SNAPSHOT q4"); !strings.HasPrefix(got, "public.customers|equal|") {
		t.Errorf("VERIFY SNAPSHOT = %s, want public.customers equal", got)
	}
	if _, err := d.psql(t, "analyst", "shop", "-c", "APPROVE REQUEST 1 HASH 'x'"); err == nil {
		t.Error("a reading login has approved")
	}

	wrong := strings.Replace(d.url(t, "alice", "shop"), d.password(t, "alice"), "wrong", 1)
	if _, err := pgconn.Connect(t.Context(), wrong); err == nil {
		t.Error("a wrong password opens")
	}
	for _, sql := range []string{
		"EXPORT SNAPSHOT q4 TO 'q4'", "EXPORT SNAPSHOT whole TO 'whole'", "EXPORT AUDIT TO 'log'",
	} {
		if out, err := d.psql(t, "alice", "shop", "-c", sql); err != nil {
			t.Fatalf("%s: %v %s", sql, err, out)
		}
	}

	key := filepath.Join(d.dir, "agent.pub")
	write(t, key, d.value(t, "bob", "shop",
		"SELECT DISTINCT split_part(detail, ' key ', 2) FROM foreshadow.audit_log WHERE action LIKE 'EXPORT%'"))
	for _, name := range []string{"q4", "whole", "log"} {
		dir := filepath.Join(d.dir, "agent", "exports", name)
		if out := foreshadow(t, "", "verify-export", dir, "--key", key); !strings.HasPrefix(out, "valid: ") {
			t.Errorf("verify-export %s = %s, want valid", name, out)
		}
	}

	refused, err := os.ReadFile(filepath.Join(d.dir, "agent", "exports", "log", "refusals.json"))
	if err != nil || !strings.Contains(string(refused), `"action":"APPROVE","actor":"analyst of agent-1"`) ||
		!strings.Contains(string(refused), `"action":"SIGN IN","actor":"alice"`) {
		t.Errorf("refusals.json = %s, %v, want the refused approval and sign-in", refused, err)
	}
	d.decide(t, "DROP SNAPSHOT q4")
	if got := d.value(t, "analyst", "shop", "SELECT name FROM foreshadow.snapshots"); got != "whole" {
		t.Errorf("snapshots = %q, want whole", got)
	}
}
