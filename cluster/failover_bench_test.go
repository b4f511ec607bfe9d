package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"foreshadow/cluster/pace/pacetest"
)

// BenchmarkKilledLeader kills the process that leads three agents a hundred times, and measures until a decision asked
// of a survivor at that moment is made. Five clusters share the kills: nearly all of the time is waiting.
func BenchmarkKilledLeader(b *testing.B) {
	for b.Loop() {
		var mu sync.Mutex
		var took []time.Duration
		var clusters sync.WaitGroup
		for range 5 {
			c := startProcesses(b, 3)
			clusters.Go(func() {
				for i := range 20 {
					d := c.loseLeader(fmt.Sprintf("instance_%d", i))
					mu.Lock()
					took = append(took, d)
					mu.Unlock()
				}
			})
		}

		clusters.Wait()
		slices.Sort(took)
		late := len(took) - 1
		for late >= 0 && took[late] > 3*time.Second {
			late--
		}
		b.ReportMetric(took[len(took)/2].Seconds(), "median-s")
		b.ReportMetric(took[len(took)*99/100-1].Seconds(), "99th-s")
		b.ReportMetric(took[len(took)-1].Seconds(), "worst-s")
		b.ReportMetric(float64(len(took)-1-late), "over-3-s")
	}
}

// processes is a cluster of agents in processes of their own.
type processes struct {
	t      testing.TB
	conf   map[string]processConf
	agents map[string]*process
}

// startProcesses starts a cluster with the heartbeat that agents have, and sets it up.
func startProcesses(t testing.TB, n int) *processes {
	t.Helper()
	peers, dir := freePeers(t, n), t.TempDir()
	certs := issue(t, filepath.Join(dir, "certs"), peers)
	c := &processes{t: t, conf: map[string]processConf{}, agents: map[string]*process{}}
	for _, p := range peers {
		c.conf[p.ID] = processConf{ID: p.ID, Peers: peers, TLS: certs[p.ID], Dir: filepath.Join(dir, p.ID), Effects: dir}
		c.agents[p.ID] = startProcess(t, c.conf[p.ID])
	}
	c.agents["agent-1"].must(order{Do: "bootstrap"})
	return c
}

// loseLeader kills the leader, gives how long a proposal then takes, and brings the agent back.
func (c *processes) loseLeader(name string) time.Duration {
	leader := ""
	for _, a := range c.agents { // one that has just come back may not know it yet
		a.must(order{Do: "decided"})
	}
	pacetest.Eventually(c.t, "a leader is known", func() bool {
		leader = c.agents["agent-1"].must(order{Do: "leader"}).Leader
		return leader != ""
	})
	var survivor *process
	for id, a := range c.agents {
		if id != leader {
			survivor = a
		}
	}
	start := time.Now()
	c.agents[leader].kill()
	r := survivor.must(order{Do: "propose", Login: "analyst", Name: name}).Request
	took := time.Since(start)
	survivor.must(order{Do: "reject", Login: "alice", ID: r.ID})
	c.agents[leader] = startProcess(c.t, c.conf[leader])
	return took
}
