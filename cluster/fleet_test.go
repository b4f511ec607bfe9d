package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/raftnode"
)

// simulatedFleet exchanges summaries between caches without a network.
type simulatedFleet struct {
	members []raftnode.Member
	caches  []*fleetCache
	now     time.Duration
}

func simulateFleet(n int) *simulatedFleet {
	f := &simulatedFleet{}
	for i := range n {
		f.members = append(f.members, raftnode.Member{ID: fmt.Sprint(i)})
		f.caches = append(f.caches, &fleetCache{own: fleetCursor{Run: randomID()}, entries: map[string]fleetEntry{}})
	}
	return f
}

// report lets an agent report to a hub, and returns the size of the reply.
func (f *simulatedFleet) report(agent, hub int, text string) int {
	f.now += time.Millisecond
	c, id, summary := f.caches[agent], fmt.Sprint(agent), json.RawMessage(`"`+text+`"`)
	c.store(id, summary, f.now, true)
	if agent == hub {
		return 0
	}
	a := f.caches[hub].serve(id, fleetMessage{fleetCursor: c.seen, Summary: summary}, slices.Clone(f.members), f.now)
	c.merge(id, a, f.now)
	b, _ := json.Marshal(a)
	return len(b)
}

// round lets all agents report to agent 0, and returns the size of the largest reply.
func (f *simulatedFleet) round(text string) (largest int) {
	f.now += reportInterval
	for i := range f.caches {
		largest = max(largest, f.report(i, 0, text))
	}
	return largest
}

// All summaries reach all of 200 agents in replies of limited size, and replies are small once nothing changes.
func TestFleetRepliesStayBounded(t *testing.T) {
	t.Parallel()
	f, text := simulateFleet(200), strings.Repeat("x", 6000)
	for range 3 {
		f.now += reportInterval
		for i := range f.caches {
			if i%50 > 0 { // most agents only send, to keep the test cheap
				f.caches[0].store(fmt.Sprint(i), json.RawMessage(`"`+text+`"`), f.now, true)
			} else if size := f.report(i, 0, text); size > maxFleetReply+20_000 {
				t.Fatalf("a reply has %d bytes, want at most about %d", size, maxFleetReply)
			}
		}
	}

	if got := len(f.caches[50].entries); got != 200 {
		t.Fatalf("agent 50 knows %d agents, want 200", got)
	}
	f.round("idle")
	f.round("idle")
	if size := f.round("idle"); size > 100 {
		t.Errorf("a reply in an idle fleet has %d bytes", size)
	}

	for i, c := range f.caches {
		for _, m := range f.members {
			if e := c.entries[m.ID]; string(e.summary) != `"idle"` || f.now-e.at > lateAfter+time.Second {
				t.Fatalf("agent %d has %.10s of agent %s, %s old, want a recent \"idle\"",
					i, e.summary, m.ID, f.now-e.at)
			}
		}
	}
}

// A summary that an agent received as a temporary hub is not kept as current after its sender returns to the leader.
func TestTemporaryHubDropsOutdatedSummary(t *testing.T) {
	t.Parallel()
	f := simulateFleet(3)
	f.round("streaming")
	f.round("streaming")
	f.report(2, 1, "retrying")
	for range 3 {
		f.round("streaming")
	}
	if got := string(f.caches[1].entries["2"].summary); got != `"streaming"` {
		t.Errorf("summary on agent 1 = %s, want \"streaming\"", got)
	}
}

func TestFleetSummariesSurviveLeaderAndAgentLoss(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 3)
	leader := c.leader()
	rest := c.others(leader)
	expect := func(on string, want map[string]string, reporters ...string) {
		t.Helper()
		pacetest.Eventually(t, "the agent has the expected reports", func() bool {
			for _, id := range reporters {
				c.nodes[id].link.exchange(t.Context(), json.RawMessage(`"of `+id+`"`))
			}
			return len(c.nodes[on].Fleet()) == 3 && !slices.ContainsFunc(c.nodes[on].Fleet(), func(r Report) bool {
				return want[r.ID] != fmt.Sprintf("%s %t", string(r.Summary), r.Reporting)
			})
		})
	}
	row := func(id string, reporting bool) string { return fmt.Sprintf(`"of %s" %t`, id, reporting) }
	want := map[string]string{leader: row(leader, true), rest[0]: row(rest[0], true), rest[1]: " false"}
	expect(rest[0], want, leader, rest[0]) // like an earlier release, rest[1] never reports
	want[rest[1]] = row(rest[1], true)
	expect(rest[0], want, leader, rest[1], rest[0])

	c.crash(leader)
	c.clock.Store(int64(time.Minute))
	want[leader] = row(leader, false)
	expect(rest[0], want, rest...)
	expect(rest[1], want, rest...)

	c.crash(rest[1])
	c.clock.Store(int64(2 * time.Minute))
	want[rest[1]] = row(rest[1], false)
	expect(rest[0], want, rest[0])
	for _, r := range c.nodes[rest[0]].Fleet() {
		if r.ID == leader && r.Age < 2*time.Minute {
			t.Errorf("the data of the first lost agent is %s old", r.Age)
		}
	}
}
