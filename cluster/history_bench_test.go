//go:build linux

package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"foreshadow/cluster/archive"
	"foreshadow/cluster/state"
)

var decisions = flag.Int("decisions", 5000, "how many decisions BenchmarkHistory makes")

// history applies decisions to an agent's copy as the log would, without a log.
type history struct {
	b       *testing.B
	fsm     *replica
	index   uint64
	now     state.Millis
	longest time.Duration // processor time for which nobody could read
}

// busy gives the longest processor time of one call: what others do on the machine does not count.
func (h *history) busy(do func()) {
	var from, to syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_THREAD, &from)
	do()
	_ = syscall.Getrusage(syscall.RUSAGE_THREAD, &to)
	used := time.Duration(to.Utime.Nano() + to.Stime.Nano() - from.Utime.Nano() - from.Stime.Nano())
	h.longest = max(h.longest, used)
}

func (h *history) write(c state.Command) uint64 {
	h.index, h.now = h.index+1, h.now+1
	entry, err := state.Encode(state.Envelope{Op: randomID(), Stamp: h.now, Command: c})
	if err != nil {
		h.b.Fatal(err)
	}
	var res any
	h.busy(func() { res, err = h.fsm.Apply(h.index, entry) })
	if err != nil {
		h.b.Fatal(err)
	}
	r := res.(state.Result)
	if r.Refusal != nil {
		h.b.Fatalf("%T: %v", c, r.Refusal)
	}
	return r.Request
}

// decide takes a request from its proposal to its end.
func (h *history) decide(kind state.Kind, member int) {
	d, p := fmt.Sprint("d", member), fmt.Sprint("p", member)
	q := createRequest(d, "", "agent-1")
	q.Kind, q.Target.Source, q.Nonce = kind, d, randomID()
	id := h.write(&q)
	r, _ := requestOf(h.fsm, id)
	h.write(&state.Approve{By: d, ID: id, Hash: r.Hash})
	h.write(&state.Approve{By: p, ID: id, Hash: r.Hash})
	h.write(&state.Claim{ID: id, Agent: "agent-1"})
	h.write(&state.Complete{Hold: state.Hold{ID: id, Fence: h.index, Agent: "agent-1"}, Receipt: "in force"})
}

func requestOf(r *replica, id uint64) (q state.Request, refusal *state.Refusal) {
	r.read(func(s *state.State) { q, refusal = s.Request(id) })
	return q, refusal
}

// keep does what the leader and Raft do now and then.
func (h *history) keep() {
	for c := readState(h.fsm, (*state.State).NextMaintenance); c != nil; c = readState(h.fsm, (*state.State).NextMaintenance) {
		h.write(c)
	}
}

// snapshot fixes the state and gives its bytes.
func (h *history) snapshot() []byte {
	var encode func() ([]byte, error)
	h.busy(func() { encode, _ = h.fsm.Snapshot() })
	b, err := encode()
	if err != nil {
		h.b.Fatal(err)
	}
	return b
}

// store puts a snapshot where Raft finds it.
func store(b *testing.B, dir string, index uint64, text []byte) {
	b.Helper()
	snaps, err := raft.NewFileSnapshotStore(dir, 3, nil)
	if err != nil {
		b.Fatal(err)
	}
	group := raft.Configuration{Servers: []raft.Server{{ID: "agent-1", Address: "agent-1"}}}
	_, trans := raft.NewInmemTransport("agent-1")
	sink, err := snaps.Create(raft.SnapshotVersionMax, index, 1, group, 1, trans)
	if err == nil {
		_, err = sink.Write(text)
	}
	if err == nil {
		err = sink.Close()
	}
	if err != nil {
		b.Fatal(err)
	}
}

// BenchmarkHistory makes many decisions and gives what they cost an agent: the longest time for which it could not
// read, the time until it can decide after a restart, and its heap then. The figures of cluster/DESIGN.md come from
// go test ./cluster -run - -bench History -benchtime 1x -timeout 0 -decisions 1000000.
func BenchmarkHistory(b *testing.B) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	const members = 64
	dir, ctx := b.TempDir(), context.Background()
	first, err := New(Options{ID: "agent-1", Dir: dir}) // a snapshot without a Raft log would be refused
	if err == nil {
		err = errors.Join(first.link.barrier(ctx), first.Close())
	}
	if err != nil {
		b.Fatal(err)
	}
	pages, err := archive.Open(filepath.Join(dir, "archive"))
	if err != nil {
		b.Fatal(err)
	}
	h := &history{b: b, fsm: newReplica(pages, nil), now: state.At(time.Now())}
	start := state.Bootstrap{Cluster: "c", Accounts: genesis.Accounts}
	for i := range members {
		for a, name := range []string{"d", "p"} {
			login := fmt.Sprint(name, i)
			start.Members = append(start.Members, state.Member{Login: login, Person: login, Account: start.Accounts[a]})
		}
	}
	h.write(&start)
	for i := range members {
		h.decide(state.InitializeModel, i)
	}
	b.ResetTimer()
	for i := range *decisions {
		h.decide(state.AlterModel, i%members)
		if i%100 == 0 {
			h.keep()
		}
		if i%20_000 == 0 {
			h.snapshot()
		}
	}
	b.StopTimer()
	text := h.snapshot()
	store(b, dir, h.index, text)

	begin := time.Now()
	n, err := New(Options{ID: "agent-1", Dir: dir})
	if err == nil {
		err = n.link.barrier(ctx)
	}
	if err != nil {
		b.Fatal(err)
	}
	restart := time.Since(begin)
	longest, entries := h.longest, h.index
	h.fsm = nil
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	fmt.Printf("restart %s, heap %d MB, longest pause %s, snapshot %d MB\n", restart.Round(time.Millisecond),
		m.HeapAlloc/1e6, longest, len(text)/1e6)
	begin = time.Now()
	report, err := n.VerifyAudit(ctx)
	if err != nil || !report.OK {
		b.Errorf("%+v %v", report, err)
	}
	b.ReportMetric(time.Since(begin).Seconds(), "verify-s")
	b.ReportMetric(float64(longest.Milliseconds()), "pause-ms")
	b.ReportMetric(float64(m.HeapAlloc)/1e6, "heap-MB")
	b.ReportMetric(float64(len(text))/1e6, "snapshot-MB")
	b.ReportMetric(restart.Seconds(), "restart-s")
	b.Logf("%d log entries, %d audit entries, %d pages", entries, report.Entries,
		readState(n.fsm, (*state.State).Archived).Pages)
	if err := n.Close(); err != nil {
		b.Fatal(err)
	}
}
