package cluster

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// buildPlan is the plan of an instance of 1 GB that lives for an hour.
const buildPlan = `{"ttl_seconds":3600,"storage_capacity":{"max_bytes":1000000000},"masking":{"mode":"rules"}}`

// policyRequest is a proposal for a policy that may build so many such instances, one at a time.
func policyRequest(kind state.Kind, runs int, now time.Time) state.Propose {
	return state.Propose{By: "alice", Kind: kind, Target: state.Target{SystemID: "7", Source: "shop", Name: "big"},
		Statement: string(kind) + " big ...", Plan: `{}`, Args: map[string]string{
			state.ArgEnds: strconv.FormatInt(now.AddDate(0, 0, 30).UnixMilli(), 10), state.ArgRuns: strconv.Itoa(runs),
			state.ArgInstances: "1", state.ArgMaxSize: "1000000000", state.ArgLifetime: "3600000",
			state.ArgAction: string(state.CreateInstance), state.ArgDo: "CREATE PREDICTIVE INSTANCE x",
		}}
}

func TestPolicyRunsUnattendedOnlyWithinItsLimits(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 3)
	n := c.nodes["agent-2"]
	made := decide(t, n, policyRequest(state.CreatePolicy, 2, time.Now()))
	if p, ok := n.Local.Policy("big"); !ok || p.Request.ID != made.ID || p.Request.Target.Agent != "agent-2" {
		t.Fatalf("policy = %+v, %v, want that of request %+v on agent-2", p, ok, made)
	}

	fire := func() (state.Request, error) {
		t.Helper()
		q := createRequest("analyst", "x", "")
		q.Plan = buildPlan
		r := propose(t, n, q)
		p, _ := n.Local.Policy("big")
		return n.ApproveByPolicy(wait(t), r.ID, r.Hash, p.Request.ID)
	}

	r, err := fire()
	if err != nil {
		t.Fatal(err)
	}
	done := phase(t, n, r.ID, state.Executed)
	if c.exec["agent-2"].count(r.Hash) != 1 || done.Policy != made.ID {
		t.Errorf("request = %+v, want it executed once by policy %d", done, made.ID)
	}
	if err := n.EndInstance(wait(t), "x", "ttl"); err != nil {
		t.Fatal(err)
	}

	c.crash("agent-2")
	c.start("agent-2")
	n = c.nodes["agent-2"]
	if err := n.PausePolicy(wait(t), "analyst", "big", ""); sqlerr.Code(err) != sqlerr.InsufficientPrivilege {
		t.Errorf("a reader login pauses: %v, want SQLSTATE 42501", err)
	}
	if err := n.PausePolicy(wait(t), "bob", "big", "the disk is needed"); err != nil {
		t.Fatal(err)
	}

	_, err = fire()
	wantCode(t, err, sqlerr.InsufficientPrivilege)
	open := n.Local.Recent()[len(n.Local.Recent())-1]
	if open.Phase != state.Pending || n.Local.Missing(open.ID) == "" || !strings.Contains(err.Error(), "bob has paused it: the disk") {
		t.Errorf("a run of a paused policy is %+v: %v, want PENDING and the reason for the pause", open, err)
	}
	decide(t, n, state.Propose{By: "bob", Kind: state.ResumePolicy, Target: state.Target{Name: "big"}, Plan: `{}`})
	if r, err = n.ApproveByPolicy(wait(t), open.ID, open.Hash, made.ID); err != nil {
		t.Fatal(err)
	}
	phase(t, n, r.ID, state.Executed)
	if p := n.Local.Policies(); len(p) != 1 || p[0].Runs != 2 || p[0].Instances != 1 || p[0].Waits == "" {
		t.Errorf("policies %+v, want one that waits, with 2 runs and 1 instance", p)
	}
}

// Older agents would halt on a policy, so it is refused until all are upgraded. Other requests still work.
func TestPolicyWaitsForUpgrade(t *testing.T) {
	t.Parallel()
	c := planned(t, 3)
	c.version["agent-3"] = 2
	for _, p := range c.peers {
		c.start(p.ID)
	}

	n := c.nodes["agent-1"]
	if _, err := n.Bootstrap(wait(t), genesis); err != nil {
		t.Fatal(err)
	}
	pacetest.Eventually(t, "maintenance is done", func() bool { // a command of version 2
		return readState(n.fsm, (*state.State).NextMaintenance) == nil
	})
	for _, p := range []state.Propose{
		policyRequest(state.CreatePolicy, 1, time.Now()),
		{By: "alice", Kind: state.SwitchOver, Target: state.Target{Name: "next"}},
	} {
		_, err := n.Propose(wait(t), p)
		wantCode(t, err, sqlerr.ObjectNotInState)
		if !strings.Contains(err.Error(), `agent "agent-3" is of an earlier version`) {
			t.Errorf("error = %v, want it to name agent-3 as outdated", err)
		}
	}

	b, err := readState(n.fsm, (*state.State).Copy).Snapshot()
	if err != nil || !strings.Contains(string(b), `"version":2`) || strings.Contains(string(b), `polic`) {
		t.Errorf("the last release could not read the snapshot %s %v", b, err)
	}
	c.crash("agent-3")
	delete(c.version, "agent-3")
	c.start("agent-3")
	pacetest.Eventually(t, "the policy can be proposed", func() bool {
		_, err := n.Propose(context.Background(), policyRequest(state.CreatePolicy, 1, time.Now()))
		return err == nil
	})
}
