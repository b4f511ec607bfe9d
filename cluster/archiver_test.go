package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// archiveAll has everything that is decided moved into the archive.
func archiveAll(t *testing.T, n *Node) {
	t.Helper()
	if _, err := n.link.submit(wait(t), &state.Archive{Requests: 1 << 40, Entries: 1 << 40}); err != nil {
		t.Fatal(err)
	}
}

// One agent has lost its archive and cannot rebuild it from its log. An altered page must be detected.
func TestArchivedDecisionsAreVerifiableOnEveryAgent(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 3)
	n := c.nodes[c.leader()]
	if none, _, err := n.Local.All(wait(t)); err != nil || none == nil { // verify_export.py needs [], not null
		t.Errorf("requests of a new cluster = %#v, %v, want a slice that is not nil", none, err)
	}
	var last state.Request
	for _, name := range []string{"one", "two", "three"} {
		last = propose(t, n, createRequest("analyst", name, "agent-1"))
		if name != "two" {
			approve(t, n, "alice", last.ID)
			approve(t, n, "bob", last.ID)
			phase(t, n, last.ID, state.Executed)
		}
		archiveAll(t, n)
	}
	id := c.others(c.leader())[0]
	phase(t, c.nodes[id], last.ID, state.Executed)
	if err := c.nodes[id].link.raft.Snapshot(); err != nil {
		t.Fatal(err)
	}
	before := c.nodes[id].Local.Audit()
	c.stop[id]()
	folder := filepath.Join(c.dirs[id], "archive")
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	c.start(id)
	back := c.nodes[id]
	pacetest.Eventually(t, "the audit logs agree", func() bool {
		r, err := back.VerifyAudit(wait(t))
		return err == nil && r.OK && len(r.Agree) == 2
	})
	if r, err := back.Local.Request(1); err != nil || r.Phase != state.Executed || len(r.ActiveApprovals()) != 2 {
		t.Errorf("request 1: %+v %v, want EXECUTED with two approvals", r, err)
	}
	if got := back.Local.Requests(); len(got) != 3 || got[1].Phase != state.Pending || len(back.Local.Recent()) != 1 {
		t.Errorf("requests: %+v, want three, of which only the pending second is recent", got)
	}
	if after := back.Local.Audit(); len(after) != len(before) || after[0] != before[0] {
		t.Errorf("got %d audit entries, want the earlier %d unchanged", len(after), len(before))
	}
	requests, log, err := back.Local.All(wait(t))
	if _, broken := state.VerifyChain(log); err != nil || broken != nil || len(requests) != 3 || len(log) != len(before) {
		t.Errorf("all: %d requests, %d entries: %v %v, want 3 requests and an intact chain of %d",
			len(requests), len(log), err, broken, len(before))
	}
	_, err = back.Approve(wait(t), "alice", 1, last.Hash)
	wantCode(t, err, sqlerr.ObjectNotInState)

	page := filepath.Join(folder, "page-00000001.jsonl")
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(page, bytes.Replace(text, []byte(`"EXECUTED"`), []byte(`"WITHDRAWN"`), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	if r, err := back.VerifyAudit(wait(t)); err != nil || r.OK || !strings.Contains(r.Message, "altered") {
		t.Errorf("VerifyAudit = %+v, %v, want the altered page reported", r, err)
	}
	_, _, err = back.Local.All(wait(t))
	wantCode(t, err, sqlerr.ObjectNotInState)
}

// An idle agent would otherwise replace its older snapshots with identical ones.
func TestSnapshotIsWrittenOnlyAfterDecisions(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 1)
	n := c.nodes["agent-1"]
	pacetest.Eventually(t, "maintenance is done", func() bool {
		return readState(n.fsm, (*state.State).NextMaintenance) == nil
	})
	k := archiver{link: n.link, pages: n.fsm.pages}
	for _, want := range []int{1, 1, 2} {
		if want == 2 {
			propose(t, n, createRequest("alice", "news", ""))
		}
		k.snapshot()
		got, err := os.ReadDir(filepath.Join(c.dirs["agent-1"], "snapshots"))
		if err != nil || len(got) != want {
			t.Errorf("%d snapshots, want %d: %v", len(got), want, err)
		}
	}
}

func TestVerifyAuditNamesUnreachableAgent(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 3)
	id := c.others(c.leader())[0]
	c.stop[id]()
	delete(c.nodes, id)
	r, err := c.nodes[c.leader()].VerifyAudit(wait(t))
	if err != nil || len(r.Silent) != 1 || !strings.Contains(r.Message, "not compared with "+id) {
		t.Fatalf("VerifyAudit = %+v, %v, want %s reported as not compared", r, err, id)
	}
}

// What a reader login proposes beyond its allowance reaches no log. This test is not parallel: under the race detector,
// its large entries can exceed attemptTimeout if other tests take the CPUs.
func TestReaderFillsNoDisk(t *testing.T) {
	c := startAgents(t, 1)
	n := c.nodes["agent-1"]
	pacetest.Eventually(t, "maintenance is done", func() bool {
		return readState(n.fsm, (*state.State).NextMaintenance) == nil
	})
	long, refused := strings.Repeat("x", 250_000), 0
	for range 40 {
		q := createRequest("analyst", "nq", "")
		q.Statement += " -- " + long
		r, err := n.Propose(wait(t), q)
		if err != nil {
			wantCode(t, err, sqlerr.ConfigurationLimit)
			refused++
			continue
		}
		if _, err := n.Withdraw(wait(t), "analyst", r.ID); err != nil {
			t.Fatal(err)
		}
	}

	if refused != 24 {
		t.Errorf("%d proposals were refused, want 24", refused)
	}
	f, err := os.Stat(filepath.Join(c.dirs["agent-1"], "raft.db"))
	if err != nil || f.Size() > 20<<20 {
		t.Errorf("the log has %d bytes: %v, want at most 20 MB", f.Size(), err)
	}
	propose(t, n, createRequest("alice", "mine", ""))
}

func TestRejectStopsRunningBuild(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 1)
	n, exec := c.nodes["agent-1"], c.exec["agent-1"]
	exec.hold = make(chan struct{})
	r := propose(t, n, createRequest("analyst", "huge", ""))
	approve(t, n, "alice", r.ID)
	approve(t, n, "bob", r.ID)
	<-exec.begun
	_, err := n.Reject(wait(t), "analyst", r.ID, "")
	wantCode(t, err, sqlerr.InsufficientPrivilege)
	if r, err := n.Reject(wait(t), "bob", r.ID, "too large"); err != nil || r.Phase != state.Executing {
		t.Fatalf("Reject = %+v, %v, want the request still EXECUTING", r, err)
	}
	if done := phase(t, n, r.ID, state.Failed); done.Message != "stopped by bob of account platform_owner: too large" {
		t.Errorf("message = %q, want who stopped the build and why", done.Message)
	}
}
