//go:build upgrades

package e2e

import (
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

var releases = flag.String("releases", "", "directory of earlier releases' programs, which are named by commit")

// recentReleases are the commits of 0.2.0, 0.3.0 and 0.4.0.
var recentReleases = []string{"d4dfea7a", "e65bba90", "ab576797"}

// TestClusterUpgradeLimitsVoters upgrades six voters one at a time, and makes decisions on both releases meanwhile.
func TestClusterUpgradeLimitsVoters(t *testing.T) {
	allVoting := filepath.Join(*releases, "a56df1af")
	agents := startAgents(t, allVoting, pgtest.Start(t, "max_connections=120", "max_wal_senders=20", "max_replication_slots=20"),
		[]string{"shop", "s2", "s3", "s4", "s5", "s6"})
	expect := func(a *clusterAgent, sql, want string) {
		t.Helper()
		eventually(t, sql+" on agent "+a.id, func() bool {
			out, _ := a.psql(t, "alice", a.database, "-At", "-c", sql)
			return strings.Contains(out, want)
		})
	}

	const addTwo = "ALTER CLUSTER ADD AGENT x ADDRESS '127.0.0.1:1', y ADDRESS '127.0.0.1:2'"
	first, last := agents[0], agents[len(agents)-1]
	for i, a := range agents {
		a.stop(t)
		a.program = ""
		a.launch(t)
		a.waitReady(t)
		expect(a, "SELECT count(version) FROM foreshadow.cluster_members", "6")
		request := a.ask(t, "alice", "INITIALIZE PREDICTIVE MODEL")
		last.decide(t, "alice", request)
		a.decide(t, "bob", request)
		expect(last, "SHOW REQUEST "+request, "EXECUTED")
		if i == 0 {
			expect(a, addTwo, "is of an earlier release")
		}
		if i == 1 {
			expect(a, "SELECT count(*) || '/' || count(source) FROM foreshadow.fleet", "6/2")
		}
	}

	expect(first, "SELECT count(*) FILTER (WHERE voter) || '/' || count(version) FROM foreshadow.cluster_members", "5/6")
	expect(last, "SELECT count(*) FROM foreshadow.fleet WHERE reporting", "6")
	expect(first, "VERIFY AUDIT", "5 other agents agree")
	request := first.ask(t, "alice", addTwo)
	last.decide(t, "alice", request)
	last.decide(t, "bob", request)
	expect(first, "SELECT string_agg(agent, ' ' ORDER BY agent) FROM foreshadow.cluster_members", "f x y")
}

// Release d4dfea7a cannot read a plan with warnings, so plans have none until the last agent is upgraded.
func TestPlansOmitWarningsDuringUpgrade(t *testing.T) {
	primary := pgtest.Start(t)
	agents := startAgents(t, filepath.Join(*releases, "d4dfea7a"), primary, []string{"shop", "billing"})
	first, last := agents[0], agents[1]
	primary.Exec(t, "shop", "INSERT INTO salaries SELECT i, i FROM generate_series(11, 2000) i; ANALYZE salaries")
	upgrade := func(a *clusterAgent) {
		a.stop(t)
		a.program = ""
		a.launch(t)
		a.waitReady(t)
		leader(t, agents)
	}
	execute := func(statement string, wantWarning bool) {
		t.Helper()
		request := first.ask(t, "alice", statement)
		shown, err := last.psql(t, "alice", last.database, "-At", "-c", "SHOW REQUEST "+request)
		if got := strings.Contains(shown, "not_growing"); err != nil || got != wantWarning {
			t.Fatalf("%s: has a warning = %t (%v), want %t:\n%s", statement, got, err, wantWarning, shown)
		}

		last.decide(t, "alice", request)
		last.decide(t, "bob", request)
		eventually(t, statement+" is executed", func() bool { return first.shown(t, request) == "EXECUTED" })
	}

	upgrade(first)
	eventually(t, "the forecast has the new rows", func() bool {
		out, _ := first.psql(t, "alice", "shop", "-At", "-c", "CREATE PREDICTIVE INSTANCE probe AT HORIZON '30 days'")
		return strings.Contains(out, `"relation":"public.salaries","rows_now":2000`)
	})
	execute("CREATE PREDICTIVE INSTANCE spring AT HORIZON '30 days'", false)
	execute("ALTER PREDICTIVE INSTANCE spring REFRESH", false)

	upgrade(last)
	execute("ALTER PREDICTIVE INSTANCE spring REFRESH", true)
}
