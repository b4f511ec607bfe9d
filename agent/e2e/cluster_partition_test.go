//go:build partitions

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"
)

// The cluster is founded with one nearly full disk. An isolated agent must explain why it cannot decide, the majority
// must continue, and no acknowledged decision may be lost or executed twice.
func TestClusterRecoversFromNetworkPartitions(t *testing.T) {
	t.Parallel()
	agents, filler := startApart(t)
	var requests []string
	decide := func(through ...*netAgent) {
		t.Helper()
		requests = append(requests, decideThrough(t, through[0], through[len(through)-1]))
	}
	decide(agents[0], agents[1])
	fill(t, filler)
	// The agent's log file has spare pages, so the agent remains current until a decision no longer fits into them.
	eventually(t, "the agent with the full disk misses a decision", func() bool {
		decide(agents[0], agents[1])
		out, err := agents[2].sql("bob", "SHOW REQUEST "+requests[len(requests)-1])
		if err == nil && !strings.Contains(out, "|EXECUTED|") {
			t.Fatalf("SHOW REQUEST on a full disk = %s, want the state EXECUTED or an error", out)
		}
		return err != nil
	})
	refuses(t, agents[2], "the disk of this agent is full")
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	checkApart(t, agents, requests)

	lost, rest := leaderApart(t, agents)
	lost.cut()
	decide(rest...)
	refuses(t, lost, "nothing can be decided")
	lost.join()
	checkApart(t, agents, requests)

	lead, rest := leaderApart(t, agents)
	rest[0].lose(lead)
	decide(lead, rest[1])
	refuses(t, rest[0], "this agent cannot reach agent \""+lead.id+"\"")
	rest[0].find(lead)
	checkApart(t, agents, requests)

	for _, a := range agents {
		a.cut()
	}
	refuses(t, agents[0], "nothing can be decided")
	for _, a := range agents {
		a.join()
	}
	decide(agents...)

	for range 4 { // each new leader is isolated in turn
		lost, rest = leaderApart(t, agents)
		lost.cut()
		decide(rest...)
		lost.join()
	}
	checkApart(t, agents, requests)
}

// decideThrough has a request of one agent approved on two and executed, and gives its number. Only the answers count:
// what was not acknowledged is asked again.
func decideThrough(t *testing.T, one, other *netAgent) string {
	t.Helper()
	start, request := time.Now(), ""
	statement := "INITIALIZE PREDICTIVE MODEL WITH (level = 90)"
	eventually(t, "a request is taken", func() bool {
		out, err := one.sql("alice", statement)
		if strings.Contains(out, "initialized already") {
			statement = fmt.Sprintf("ALTER PREDICTIVE MODEL SET (level = %d)", 50+rand.IntN(49))
		}
		request = number.FindString(out)
		return err == nil
	})

	t.Logf("request %s was taken after %v", request, time.Since(start).Round(time.Millisecond))
	for login, a := range map[string]*netAgent{"alice": one, "bob": other} {
		eventually(t, "an approval is taken", func() bool {
			out, err := a.sql(login, "SHOW REQUEST "+request, "APPROVE REQUEST "+request)
			return err == nil || strings.Contains(out, "has approved")
		})
	}
	eventually(t, "request "+request+" is carried out", func() bool { // or the next one would be stale
		out, _ := one.sql("alice", "SELECT state FROM foreshadow.requests WHERE request_id = "+request)
		return out == "EXECUTED"
	})
	return request
}

// refuses checks that an agent refuses a decision, and states the reason.
func refuses(t *testing.T, a *netAgent, reason string) {
	t.Helper()
	last := ""
	eventually(t, "agent "+a.id+" says "+reason, func() bool {
		out, err := a.sql("bob", "SHOW REQUEST 1") // which also needs the leader
		if out != last {
			last = out
			t.Logf("agent %s says: %s", a.id, out)
		}
		return err != nil && strings.Contains(out, reason)
	})
}

// leaderApart waits until all agents name one leader, and gives it and the rest.
func leaderApart(t *testing.T, agents []*netAgent) (lead *netAgent, rest []*netAgent) {
	t.Helper()
	eventually(t, "the agents name one leader", func() bool {
		names := map[string]bool{}
		for _, a := range agents {
			out, _ := a.sql("alice", "SELECT agent FROM foreshadow.cluster_members WHERE leader")
			names[out] = true
		}
		lead, rest = nil, nil
		for _, a := range agents {
			if names[a.id] && len(names) == 1 {
				lead = a
			} else {
				rest = append(rest, a)
			}
		}
		return lead != nil
	})
	return lead, rest
}

// checkApart waits until every agent has seen each request executed, once, and agrees with the others' histories.
func checkApart(t *testing.T, agents []*netAgent, requests []string) {
	t.Helper()
	list := strings.Join(requests, ", ")
	want := strings.TrimSpace(strings.Repeat("APPROVE APPROVE CLAIM EXECUTE\n", len(requests)))
	start := time.Now()
	for _, a := range agents {
		last := ""
		eventually(t, "agent "+a.id+" has all that was decided", func() bool {
			out, err := a.sql("alice", "SELECT string_agg(action, ' ' ORDER BY seq) FROM foreshadow.audit_log WHERE request_id IN ("+list+
				") AND action IN ('APPROVE', 'CLAIM', 'EXECUTE') GROUP BY request_id", "VERIFY AUDIT")
			if out != last {
				last = out
				t.Logf("agent %s: %s", a.id, out)
			}
			return err == nil && strings.HasPrefix(out, want) && strings.Contains(out, "2 other agents agree, 0 differ")
		})
	}
	t.Logf("whole again after %v", time.Since(start).Round(time.Millisecond))
}
