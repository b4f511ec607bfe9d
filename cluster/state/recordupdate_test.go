package state

import "testing"

func TestUpdatesNeedAStandingApproval(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	stage := func(action string) Command { return &RecordUpdate{Agent: "a", Action: action, Instance: "gate"} }
	setFollow := func(value string) *Request {
		return m.execute(proposeOn("a", ReconfigureInstance, "gate", map[string]string{ArgFollow: value}))
	}

	m.expectRefusal(stage(AbortUpdate), codeUndefined)
	m.execute(proposeOn("a", CreateInstance, "gate", nil))
	m.expectRefusal(stage(BeginUpdate), codePrivilege)
	setFollow("true")
	setFollow("false")
	m.expectRefusal(stage(BeginUpdate), codePrivilege)

	approval := setFollow("true")
	m.execute(proposeOn("a", RefreshInstance, "gate", nil))
	m.archiveAndRestore()
	m.expectRefusal(stage("APPROVE"), codeInvalid)
	m.must(stage(BeginUpdate))
	if got := m.s.d.Audit[len(m.s.d.Audit)-1]; got.Request != approval.ID || m.s.Version() != 8 {
		t.Errorf("audit entry = %+v in version %d, want request %d in version 8", got, m.s.Version(), approval.ID)
	}

	m.must(&Deactivate{By: "bob", Agent: "a", Source: "shop"})
	m.expectRefusal(stage(CommitUpdate), codeNotInState)
	m.execute(proposeOn("a", ActivateInstances, "", nil))
	m.must(stage(CommitUpdate))
	m.must(&Freeze{By: "bob"})
	m.expectRefusal(stage(CommitUpdate), codeNotInState)
	m.must(stage(AbortUpdate))
}

// runByPolicy executes a proposal if the policy approves it.
func (m *machine) runByPolicy(policy uint64, p *Propose, plan string) *Refusal {
	m.t.Helper()
	p.Statement = doBuild
	p.Plan = plan
	r := m.s.d.find(m.must(p).Request)
	refusal := m.do(&ApproveByPolicy{Agent: "a", ID: r.ID, Hash: r.Hash, Policy: policy}).Refusal
	if refusal == nil {
		m.must(&Claim{ID: r.ID, Agent: "a"})
		m.must(&Complete{Hold: Hold{ID: r.ID, Fence: r.Fence, Agent: "a"}})
	}
	return refusal
}

func TestPolicyReplacesOnlyItsOwnInstance(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	replace := map[string]string{ArgReplaceInstance: "true"}
	policy := m.allowed(m.policyOf(CreatePolicy, replace))
	m.execute(proposeOn("a", CreateInstance, "other", nil))
	m.refused(m.runByPolicy(policy, proposeOn("a", CreateInstance, "other", replace), builtPlan(nil)), "may not replace")

	for run := range 2 {
		if refusal := m.runByPolicy(policy, proposeOn("a", CreateInstance, "own", replace), builtPlan(nil)); refusal != nil {
			t.Fatalf("run %d was refused: %v", run, refusal)
		}
	}
}

func TestPolicyRefreshKeepsTheApprovedMasks(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.execute(proposeOn("a", CreateInstance, "gate", nil))
	policy := m.allowed(m.policyOf(CreatePolicy, map[string]string{ArgAction: string(RefreshInstance), ArgMasked: `{"t.c":"hash"}`}))

	const masked = `{"build":{"masking":{"tables":[{"relation":"t","columns":[{"name":"c","using":"hash"}]}]}}}`
	if refusal := m.runByPolicy(policy, proposeOn("a", RefreshInstance, "gate", nil), masked); refusal != nil {
		t.Fatalf("the refresh was refused: %v", refusal)
	}
	m.refused(m.runByPolicy(policy, proposeOn("a", RefreshInstance, "gate", nil), `{"build":{}}`), "would not mask t.c")
}
