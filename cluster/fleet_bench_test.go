package cluster

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/raftnode"
)

var (
	largeCluster   = flag.Int("agents", 200, "the size of the cluster in BenchmarkLargeCluster")
	largeHeartbeat = flag.Duration("agents-heartbeat", 0, "of its agents, if not the default; longer on a busy machine")
)

// BenchmarkLargeCluster founds a cluster of five and admits the other agents with one request, all in this process.
// Each agent has a summary of 1 kB. Times are medians of 9, and decisions are one second apart unless stated otherwise.
// Idle traffic is what all agents send, without TCP/IP headers. The voters share the CPU with all other agents, so 200
// agents need an otherwise idle machine.
func BenchmarkLargeCluster(b *testing.B) {
	nodes := startLargeCluster(b, *largeCluster)
	last := nodes[len(nodes)-1]
	pacetest.Eventually(b, "all agents report", func() bool {
		fleet := last.Fleet()
		return len(fleet) == len(nodes) && !slices.ContainsFunc(fleet, func(r Report) bool { return !r.Reporting })
	})
	pace.Sleep(b.Context(), 2*reportInterval) // until all agents have all summaries

	const idle = 2 * reportInterval
	sent, cpu := processUsage(b)
	pace.Sleep(b.Context(), idle)
	sentAfter, cpuAfter := processUsage(b)
	b.ReportMetric((sentAfter-sent)/1024/idle.Seconds()/float64(len(nodes)), "idle-kB/s/agent")
	b.ReportMetric((cpuAfter-cpu).Seconds()/idle.Seconds(), "idle-cores")

	median := func(unit string, pause time.Duration, f func()) {
		var times []time.Duration
		for range 9 {
			pace.Sleep(b.Context(), pause)
			start := time.Now()
			f()
			times = append(times, time.Since(start))
		}
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2].Seconds()*1000, unit)
	}
	leader := nodes[slices.IndexFunc(nodes, func(n *Node) bool { return n.id == last.Leader() })]
	median("ms/decision-on-leader", time.Second, func() { decideAndExecute(b, leader) })
	_, cpu = processUsage(b)
	median("ms/decision-on-non-voter", time.Second, func() { decideAndExecute(b, last) })
	_, cpuAfter = processUsage(b)
	b.ReportMetric((cpuAfter-cpu).Seconds()*1000/9, "cpu-ms/decision-and-pause")
	median("ms/decision-without-pause", 0, func() { decideAndExecute(b, last) })
	median("ms/fleet-read", 0, func() { last.Fleet() })
	median("ms/cluster-members", 0, func() {
		if _, err := last.ClusterMembers(b.Context()); err != nil {
			b.Fatal(err)
		}
	})
	if voters := last.link.voters(); voters != raftnode.MaxVoters {
		b.Errorf("%d agents vote", voters)
	}
}

// startLargeCluster keeps the non-voters' files in memory, because real agents would not share the voters' disk.
func startLargeCluster(b *testing.B, size int) (nodes []*Node) {
	memory, err := os.MkdirTemp("/dev/shm", "foreshadow-bench-")
	if err != nil {
		b.Skipf("this system has no directory in memory: %v", err)
	}
	b.Cleanup(func() { _ = os.RemoveAll(memory) })

	peers := freePeers(b, size)
	tls, founders := issue(b, b.TempDir(), peers), peers[:raftnode.MaxVoters]
	summary := json.RawMessage(`"` + strings.Repeat("s", 1022) + `"`)
	start := func(p raftnode.Peer, known []raftnode.Peer, dir string) {
		n, err := New(Options{ID: p.ID, Peers: known, TLS: tls[p.ID], Dir: dir, Executor: nothing{}, Heartbeat: *largeHeartbeat,
			Summary: func() json.RawMessage { return summary }})
		if err != nil {
			b.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan struct{})
		go func() { defer close(done); _ = n.Run(ctx) }()
		b.Cleanup(func() { cancel(); <-done; _ = n.Close() })
		nodes = append(nodes, n)
	}

	for _, p := range founders {
		start(p, founders, b.TempDir())
	}
	n := nodes[0]
	if _, err := n.Bootstrap(b.Context(), genesis); err != nil {
		b.Fatal(err)
	}

	r, err := n.Propose(b.Context(), addAgents(peers[len(founders):]...))
	for _, login := range []string{"alice", "bob"} {
		if err == nil {
			_, err = n.Approve(b.Context(), login, r.ID, r.Hash)
		}
	}
	if err != nil {
		b.Fatal(err)
	}

	pacetest.Eventually(b, "all agents are members", func() bool { return len(n.link.raft.Members()) == size })
	for batch := range slices.Chunk(peers[len(founders):], 10) { // all at once would starve the voters of CPU time
		for _, p := range batch {
			start(p, append(slices.Clone(founders), p), filepath.Join(memory, p.ID))
		}
		pacetest.Eventually(b, "all agents have joined", func() bool {
			return !slices.ContainsFunc(nodes, func(n *Node) bool { return n.link.raft.Joining() })
		})
	}
	return nodes
}

// processUsage returns the bytes that this process has written, also to sockets, and its CPU time.
func processUsage(b *testing.B) (written float64, cpu time.Duration) {
	text, err := os.ReadFile("/proc/self/io")
	if err != nil {
		b.Skipf("the traffic cannot be measured on this system: %v", err)
	}
	var read float64
	if _, err := fmt.Sscanf(string(text), "rchar: %f\nwchar: %f", &read, &written); err != nil {
		b.Fatal(err)
	}
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return written, time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
