//go:build long

package e2e

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"
	"time"
)

const schemaVersion = "SELECT version FROM schema_migrations"

func startGate(t *testing.T, parameters string) gate {
	t.Helper()
	g := gate{startDev(t, "", "--init", "testdata/ci.setup.sql"), t}
	g.decide(t, "CREATE PREDICTIVE INSTANCE gate WITH ("+parameters+")")
	g.decide(t, "GRANT TEST ON PREDICTIVE INSTANCE gate TO analyst")
	return g
}

// awaitRun waits for a policy's run to succeed, and calls check meanwhile.
func (g gate) awaitRun(number string, check func()) {
	g.t.Helper()
	const done = "SELECT count(*) FROM foreshadow.policy_runs WHERE outcome = 'done'"
	eventually(g.t, "run "+number+" of the policy is done", func() bool {
		check()
		return g.value(g.t, "alice", "shop", done) == number
	})
}

// awaitServers waits until the given number of data directories have a PID file.
func (g gate) awaitServers(description string, want int) {
	g.t.Helper()
	eventually(g.t, description, func() bool {
		count := 0
		err := filepath.WalkDir(filepath.Join(g.dir, "agent", "instances"), func(path string, _ fs.DirEntry, err error) error {
			if filepath.Base(path) == "postmaster.pid" {
				count++
			}
			return err
		})
		return err == nil && count == want
	})
}

func TestPolicyRefreshesFollowingInstance(t *testing.T) {
	t.Parallel()
	g := startGate(t, "follow = on, ttl = '1 day'")
	instance := g.url(t, "alice", "gate")

	// Changed values alone cause no update.
	if _, err := g.onPrimary(t).Exec(t.Context(), "UPDATE salaries SET amount = 2000"); err != nil {
		t.Fatal(err)
	}
	g.wait()
	g.expect(instance, "SELECT amount FROM salaries", "1000")

	g.decide(t, `CREATE PREDICTIVE POLICY renew EVERY '* * * * *' WITH (runs = 1)
		DO ALTER PREDICTIVE INSTANCE gate REFRESH WITH (ttl = '7 days')`)
	g.awaitRun("1", func() {})
	g.expect(instance, "SELECT amount FROM salaries", "2000")
	g.expect(g.url(t, "alice", "shop"), "SELECT expires_at > now() + interval '6 days' FROM foreshadow.instances", "true")

	g.deploy("ALTER TABLE orders ADD note text")
	g.wait()
	g.expect(instance, schemaVersion, "2")
}

// hourlyStartingSoon returns a schedule that leaves 20 to 80 seconds for its approval.
func hourlyStartingSoon() string {
	return fmt.Sprintf("EVERY '%d * * * *'", time.Now().UTC().Add(80*time.Second).Minute())
}

func TestScheduledInstanceIsReplacedWithoutGap(t *testing.T) {
	t.Parallel()
	g := gate{startDev(t, "", "--init", "testdata/ci.setup.sql"), t}
	g.decide(t, "CREATE PREDICTIVE POLICY hourly "+hourlyStartingSoon()+" DO CREATE PREDICTIVE INSTANCE gate")
	g.awaitRun("1", func() {})

	// Runs that replace an instance are over ten minutes apart, so the second is brought forward.
	g.decide(t, "ALTER PREDICTIVE POLICY hourly "+hourlyStartingSoon())
	agent := g.url(t, "alice", "shop")
	g.awaitRun("2", func() {
		g.expect(agent, "SELECT count(*) FROM foreshadow.instances WHERE lower(state) = 'ready'", "1")
	})

	last := g.value(t, "alice", "shop", "SELECT max(request_id) FROM foreshadow.policy_runs")
	g.expect(agent, "SELECT request_id FROM foreshadow.instances", last)
	g.expect(g.url(t, "alice", "gate"), schemaVersion, "1")
	g.awaitServers("the old server is removed", 1)
}

func TestUpdateBeyondMaxSizeKeepsInstance(t *testing.T) {
	t.Parallel()
	g := startGate(t, "follow = on, max_size = '100MB'")
	instance := g.url(t, "alice", "gate")

	g.deploy(`CREATE TABLE pages (id integer PRIMARY KEY, body text);
		INSERT INTO pages SELECT generate_series(1, 50000), repeat('x', 1800)`)
	g.awaitMessage("its max_size")
	g.expect(g.url(t, "analyst", "shop"), "SELECT state FROM foreshadow.instance_updates", "outdated")
	g.expect(instance, schemaVersion, "1")
	g.value(t, "alice", "gate", "INSERT INTO orders VALUES (0)")

	g.decide(t, "ALTER PREDICTIVE INSTANCE gate SET (max_size = '1GB')")
	g.wait()
	g.expect(instance, "SELECT count(*) FROM pages", "50000")
}

func TestKilledUpdateResumesAfterActivation(t *testing.T) {
	t.Parallel()
	g := startGate(t, "follow = on")

	// Only the deploying session can build this index, so the update cannot end before the agent is killed.
	g.deploy(`CREATE FUNCTION stall(id integer) RETURNS integer IMMUTABLE LANGUAGE sql
		AS $$SELECT id FROM pg_sleep(coalesce(current_setting('test.seconds', true), '3600')::integer)$$;
		SET test.seconds = 0; ALTER TABLE salaries ADD note text; CREATE INDEX ON salaries (stall(id))`)
	g.awaitServers("the update has started its server", 2)
	g.value(t, "alice", "shop", "DEACTIVATE PREDICTIVE INSTANCES")
	g.kill(t)

	g.dev = startDev(t, g.dir)
	instance := g.url(t, "alice", "gate")
	g.deploy("DROP FUNCTION stall CASCADE")
	g.awaitMessage("are not active")
	g.expect(instance, schemaVersion, "1")
	g.awaitServers("the update's server is removed", 1)

	g.decide(t, "ACTIVATE PREDICTIVE INSTANCES")
	g.wait()
	g.expect(instance, schemaVersion, "3")
	g.expect(instance, "SELECT count(note) FROM salaries", "0")
	g.expect(g.url(t, "alice", "shop"), "SELECT count(*) FROM foreshadow.audit_log WHERE action = 'COMMIT UPDATE'", "1")
}
