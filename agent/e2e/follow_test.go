package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

// gate is an agent whose instance gate follows deployments.
type gate struct {
	*dev
	t *testing.T
}

func (g gate) deploy(sql string) {
	g.t.Helper()
	if _, err := g.onPrimary(g.t).Exec(g.t.Context(), sql+"; UPDATE schema_migrations SET version = version + 1"); err != nil {
		g.t.Fatal(err)
	}
}

// command runs the program as the tester, and returns its output.
func (g gate) command(name string, flags ...string) string {
	g.t.Helper()
	args := append([]string{name, g.url(g.t, "analyst", "shop"), "--instance=gate"}, flags...)
	cmd := exec.CommandContext(g.t.Context(), "foreshadow", args...)
	cmd.Stderr = g.t.Output()
	out, err := cmd.Output()
	if err != nil {
		g.t.Fatalf("%s %v: %v: %s", name, flags, err, out)
	}
	return strings.TrimSpace(string(out))
}

// wait runs foreshadow test --wait on a migration that is already applied.
func (g gate) wait() {
	g.t.Helper()
	dir := g.t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "1_first.up.sql"), []byte("SELECT 1"), 0o600); err != nil {
		g.t.Fatal(err)
	}
	g.command("test", "--wait=3m", "--pending", "--migration="+dir)
}

func (g gate) expect(url, sql, want string) {
	g.t.Helper()
	conn, err := pgx.Connect(g.t.Context(), url)
	if err != nil {
		g.t.Fatal(err)
	}
	defer conn.Close(g.t.Context())
	var got string
	if err := conn.QueryRow(g.t.Context(), "SELECT ("+sql+")::text").Scan(&got); err != nil || got != want {
		g.t.Fatalf("%s = %q (%v), want %q", sql, got, err, want)
	}
}

func (g gate) awaitMessage(want string) {
	g.t.Helper()
	eventually(g.t, "the instance's message has "+want, func() bool {
		return strings.Contains(g.value(g.t, "alice", "shop", "SELECT message FROM foreshadow.instances"), want)
	})
}

func TestInstanceFollowsDeployments(t *testing.T) {
	t.Parallel()
	g := gate{startDev(t, "", "--init", "testdata/ci.setup.sql"), t}
	const version = "SELECT version FROM schema_migrations"
	g.decide(t, "MASK COLUMN salaries.amount USING constant '7'")
	g.decide(t, "CREATE PREDICTIVE INSTANCE gate WITH (follow = on, copies = 1)")
	g.decide(t, "GRANT TEST ON PREDICTIVE INSTANCE gate TO analyst")
	if got := g.value(t, "alice", "shop", "SHOW REQUEST 2 SUMMARY"); !strings.Contains(got, "without further approval") {
		t.Errorf("summary = %q, want it to state the standing approval", got)
	}
	instance := g.url(t, "alice", "gate")
	named := g.command("copy", "--name=pr")

	// A change of the catalog keeps the rows, and waits for UNFREEZE.
	g.value(t, "alice", "shop", "FREEZE")
	g.deploy("ALTER TABLE orders ADD note text; GRANT SELECT ON salaries TO analyst")
	g.awaitMessage("frozen")
	g.expect(instance, version, "1")
	g.expect(g.url(t, "analyst", "shop"), "SELECT state FROM foreshadow.instance_updates", "outdated")
	g.expect(g.url(t, "analyst", "shop"), `SELECT string_agg(kind || ': ' || object, ', ' ORDER BY kind)
		FROM foreshadow.instance_differences WHERE object LIKE 'column%'`,
		"masked: column public.salaries.amount, outdated schema: column public.orders.note")
	status, err := exec.CommandContext(t.Context(), "foreshadow", "status", g.url(t, "alice", "shop")).CombinedOutput()
	if !strings.Contains(string(status), "outdated schema") {
		t.Errorf("status = %s (%v), want the outdated schema in it", status, err)
	}
	g.decide(t, "UNFREEZE")
	g.wait()
	g.expect(instance, "SELECT count(note) FROM orders", "0")

	// A new mask needs a rebuild. The test starts before the agent has noticed the deployment.
	g.decide(t, "MASK COLUMN orders.note USING constant 'hidden'")
	g.deploy("UPDATE orders SET note = 'secret'; ALTER TABLE salaries RENAME amount TO pay; REVOKE ALL ON salaries FROM analyst")
	g.wait()
	g.expect(instance, "SELECT max(note) || max(pay) FROM orders, salaries", "hidden7")
	g.expect(instance, "has_table_privilege('analyst', 'salaries', 'SELECT')", "false")
	g.expect(named, version, "1")
	g.command("copy", "--name=pr", "--reset")
	g.expect(named, version, "3")

	// An update unmasks nothing. It is retried, also by a restarted agent.
	g.decide(t, "UNMASK COLUMN salaries.pay")
	g.deploy("ALTER TABLE salaries RENAME pay TO wage")
	g.awaitMessage("public.salaries.wage would no longer be masked")
	g.decide(t, "MASK COLUMN salaries.wage USING constant '8'")
	g.kill(t)
	g.dev = startDev(t, g.dir)
	g.wait()
	g.expect(g.url(t, "alice", "gate"), "SELECT wage FROM salaries", "8")
	g.expect(g.url(t, "alice", "shop"), `SELECT string_agg(split_part(detail, ': ', 2), ', ' ORDER BY seq)
		FROM foreshadow.audit_log WHERE action = 'COMMIT UPDATE' AND request_id = 2`, "in place, rebuild, rebuild")
}
