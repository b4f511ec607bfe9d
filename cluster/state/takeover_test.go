package state

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

// proposeOn returns a member's proposal about database shop.
func proposeOn(agent string, kind Kind, name string, args map[string]string) *Propose {
	return &Propose{By: "alice", Kind: kind, Target: Target{Agent: agent, SystemID: "7", Source: "shop", Name: name},
		Args: args, Nonce: strings.Repeat("0", 32)}
}

// execute takes a proposal through both approvals to its completion.
func (m *machine) execute(p *Propose) *Request {
	m.t.Helper()
	r := m.s.d.find(m.must(p).Request)
	m.must(&Approve{By: "alice", ID: r.ID, Hash: r.Hash})
	m.must(&Approve{By: "bob", ID: r.ID, Hash: r.Hash})
	if !p.Kind.Internal() {
		m.must(&Claim{ID: r.ID, Agent: p.Target.Agent})
		m.must(&Complete{Hold: Hold{ID: r.ID, Fence: r.Fence, Agent: p.Target.Agent}})
	}
	return r
}

func (m *machine) expectRefusal(c Command, code string) {
	m.t.Helper()
	if got := m.do(c).Refusal; got == nil || got.Code != code {
		m.t.Errorf("%+v: got %v, want SQLSTATE %s", c, got, code)
	}
}

// archiveAndRestore continues from a snapshot, without the requests that are no longer needed.
func (m *machine) archiveAndRestore() {
	m.t.Helper()
	m.must(&Archive{Requests: m.s.d.proposed(), Entries: m.s.Entries()})
	b, err := m.s.Snapshot()
	if err == nil {
		m.s, err = Restore(b)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

func newGroup(t *testing.T) *machine {
	m := newMachine(t, "analyst")
	for _, agent := range []string{"a", "b", "c"} {
		m.must(&JoinGroup{Agent: agent, Group: "g"})
	}
	return m
}

func takeover(agent string, epoch int) *RecordOwner {
	return &RecordOwner{Agent: agent, Ownership: Ownership{Group: "g", Owner: agent, Epoch: epoch}}
}

var testerArgs = map[string]string{ArgLogin: "ci", ArgTestRole: "app"}

func TestDecisionsSurviveTakeovers(t *testing.T) {
	t.Parallel()
	m := newGroup(t)
	m.must(takeover("a", 1))
	m.execute(proposeOn("a", InitializeModel, "", map[string]string{"level": "90"}))
	m.execute(proposeOn("a", GrantTest, "nightly", testerArgs))
	snapshot := m.execute(proposeOn("a", CreateSnapshot, "closing", nil))
	policy := m.execute(m.policyOf(CreatePolicy, map[string]string{ArgRuns: "1"}))
	m.must(&Deactivate{By: "bob", Agent: "a", Source: "shop"})
	want := m.s.Holdings("a")
	m.must(&JoinGroup{Agent: "late", Group: "g"})
	pending := m.s.d.find(m.must(proposeOn("a", ActivateInstances, "", nil)).Request)

	for i, agent := range []string{"late", "a", "b"} {
		copied := m.s.Copy()
		before, _ := copied.Snapshot()
		m.must(takeover(agent, i+2))
		if after, _ := copied.Snapshot(); !bytes.Equal(before, after) {
			t.Error("the takeover changed an earlier copy of the state")
		}
		m.expectRefusal(takeover("c", i+2), codeNotInState)
		m.archiveAndRestore()
		if got := m.s.Holdings(agent); !reflect.DeepEqual(got, want) || len(got.Decisions) != 4 {
			t.Fatalf("agent %s holds %v, want %v", agent, got, want)
		}
	}
	if pending.Phase != Stale {
		t.Errorf("the former owner's request is %s, want STALE", pending.Phase)
	}
	m.expectRefusal(takeover("outsider", 9), codePrivilege)

	// The policy approves runs of the new owner only, within its limits.
	m.execute(proposeOn("b", ActivateInstances, "", nil))
	run := func(agent, name string) *ApproveByPolicy {
		p := proposeOn(agent, TestRelease, name, nil)
		p.Statement, p.Plan = doBuild, builtPlan(nil)
		r := m.s.d.find(m.must(p).Request)
		return &ApproveByPolicy{Agent: agent, ID: r.ID, Hash: r.Hash, Policy: policy.ID}
	}
	m.expectRefusal(run("a", "first"), codePrivilege)
	id := m.must(run("b", "first")).Request
	m.must(&Claim{ID: id, Agent: "b"})
	if refusal := m.s.VerifyApprovals(m.s.d.find(id)); refusal != nil || m.s.Policies()[0].Instances != 1 {
		t.Errorf("got %v and %d instances, want a verified run that counts", refusal, m.s.Policies()[0].Instances)
	}
	m.expectRefusal(run("b", "second"), codePrivilege)

	m.must(&Attest{Agent: "b", By: "bob", Request: snapshot.ID, Manifest: strings.Repeat("0", 64)})
	m.execute(proposeOn("b", DropSnapshot, "closing", nil))
	if got := m.s.Snapshots(); len(got) != 0 {
		t.Errorf("snapshots = %v, want none", got)
	}
}

func TestEarlierTakeoverRevivesNoPrivilege(t *testing.T) {
	t.Parallel()
	m := newGroup(t)
	m.execute(proposeOn("lost", GrantTest, "nightly", testerArgs))
	m.execute(proposeOn("lost", CreateSnapshot, "closing", nil))
	m.execute(proposeOn("b", CreateSnapshot, "closing", nil))
	m.must(&Deactivate{By: "bob", Agent: "lost", Source: "shop"})

	m.must(&RecordOwner{Agent: "c", Ownership: Ownership{Group: "g", Owner: "b", Epoch: 2, Previous: "lost"}})
	want := Holdings{Decisions: []string{"the decision that instances of shop are inactive"},
		Snapshots: []string{"snapshot closing_2", "snapshot closing"}}
	if got := m.s.Holdings("b"); !reflect.DeepEqual(got, want) {
		t.Errorf("holdings = %v, want %v", got, want)
	}
}

func TestDeactivationStopsTheWholeGroup(t *testing.T) {
	t.Parallel()
	m := newGroup(t)
	m.execute(proposeOn("a", CreateInstance, "next", nil))
	m.must(&Deactivate{By: "bob", Agent: "c", Source: "shop"})

	m.expectRefusal(proposeOn("b", CreateSuccessor, "standby", nil), codeNotInState)
	m.expectRefusal(proposeOn("a", RefreshInstance, "next", nil), codeNotInState)
	m.expectRefusal(&RecordCopy{Agent: "a", By: "bob", Action: CreateCopy, Instance: "next"}, codeNotInState)
	m.must(proposeOn("outsider", CreateInstance, "next", nil))
}

func TestOneMemberRevokesEvenDuringFreeze(t *testing.T) {
	t.Parallel()
	for _, proposer := range []string{"alice", "analyst"} {
		m := newGroup(t)
		m.execute(proposeOn("a", GrantTest, "nightly", testerArgs))
		m.must(&Freeze{By: "bob"})
		m.expectRefusal(proposeOn("a", GrantTest, "weekly", testerArgs), codeNotInState)
		m.expectRefusal(&RecordCopy{Agent: "a", By: "bob", Action: DropCopy}, codeNotInState)

		revoke := proposeOn("a", RevokeTest, "nightly", testerArgs)
		revoke.By = proposer
		r := m.s.d.find(m.must(revoke).Request)
		if got, want := len(m.s.TestGrants("a")) == 0, proposer == "alice"; got != want {
			t.Errorf("after the proposal of %s, revoked = %v, want %v", proposer, got, want)
		}
		m.expectRefusal(&Approve{By: "analyst", ID: r.ID, Hash: r.Hash}, codePrivilege)
		m.must(&Approve{By: "bob", ID: r.ID, Hash: r.Hash})
		m.expectRefusal(revoke, codeUndefined)
	}
}
