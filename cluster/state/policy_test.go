package state

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	"foreshadow/cluster/signature/signtest"
)

// doBuild is the statement of the policies in these tests.
const doBuild = "CREATE PREDICTIVE INSTANCE"

// envelopeArgs are the arguments of a policy that may build an instance of 1 GB for an hour, twice in ten days, with
// some of them changed.
func envelopeArgs(now Millis, changed map[string]string) map[string]string {
	args := map[string]string{
		ArgEnds: strconv.FormatInt(int64(now+10*day), 10), ArgRuns: "2", ArgInstances: "1", ArgMaxSize: "1000000000",
		ArgLifetime: "3600000", ArgAction: string(CreateInstance), ArgDo: doBuild,
	}
	maps.Copy(args, changed)
	return args
}

// builtPlan is a plan within that envelope, with some of its fields changed.
func builtPlan(changed map[string]string) string {
	get := func(key, otherwise string) string { return cmp.Or(changed[key], otherwise) }
	return fmt.Sprintf(`{"name":"x","ttl_seconds":%s,"storage_capacity":{"estimate_bytes":1,"max_bytes":%s},`+
		`"data_seed":{"fidelity":%q},"masking":{"mode":%q},"role":%q}`, get("ttl", "3600"), get("size", "1000000000"),
		get("fidelity", "full"), get("masking", "rules"), get("role", ""))
}

// policyOf proposes a policy of agent a.
func (m *machine) policyOf(kind Kind, changed map[string]string) *Propose {
	return &Propose{By: "alice", Kind: kind, Target: Target{Agent: "a", SystemID: "7", Source: "shop", Name: "big"},
		Args: envelopeArgs(m.s.Clock(), changed), Nonce: strings.Repeat("0", 32)}
}

// policyRun returns a proposal for an instance that the policy of policyOf may approve.
func policyRun(instance string) *Propose {
	return &Propose{By: "alice", Kind: CreateInstance, Statement: doBuild, Plan: builtPlan(nil),
		Target: Target{Agent: "a", SystemID: "7", Source: "shop", Name: instance}, Nonce: strings.Repeat("0", 32)}
}

// fires proposes what the policy does, and tries to approve it by a request for the policy.
func (m *machine) fires(policy uint64) (id uint64, refusal *Refusal) {
	m.t.Helper()
	id = m.must(policyRun(fmt.Sprint("x", m.index))).Request
	r := m.in(id, Pending)
	return id, m.do(&ApproveByPolicy{Agent: "a", ID: id, Hash: r.Hash, Policy: policy}).Refusal
}

// allowed has both accounts approve a policy, signed if they have keys.
func (m *machine) allowed(p *Propose) (id uint64) {
	m.t.Helper()
	id = m.must(p).Request
	for _, by := range []string{"alice", "bob"} {
		a := Approve{By: by, ID: id, Hash: m.in(id, Pending).Hash}
		if line, _ := m.s.ToSign(id, by); line != "" {
			m.must(&SignedApprove{a, signtest.Sign(signtest.Key(by), Namespace, line)})
		} else {
			m.must(&a)
		}
	}
	m.in(id, Executed)
	return id
}

// A policy survives membership changes, unless one of its approvers leaves.
func TestStandingApprovalEndsWithTheMembership(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.allowed(member(AddMember, "platform", "ben", "ben"))
	policy := m.allowed(m.policyOf(CreatePolicy, nil))
	m.allowed(member(AddMember, "data", "amy", "amy"))
	m.allowed(member(DropMember, "data", "amy", ""))
	id, refusal := m.fires(policy)
	if refusal != nil {
		t.Fatalf("the policy's run was refused: %v", refusal)
	}
	m.must(&Claim{ID: id, Agent: "a"})
	m.must(&Fail{Hold: Hold{ID: id, Agent: "a", Fence: m.in(id, Executing).Fence}})
	m.allowed(member(DropMember, "platform", "bob", ""))
	id, refusal = m.fires(policy)
	m.refused(refusal, `"bob" is no longer a member of account platform`)
	m.in(id, Pending)
	if p := m.s.Policies(); !strings.Contains(p[0].Waits, "bob") {
		t.Errorf("the policy waits because %q, want a reason that names bob", p[0].Waits)
	}
}

// A standing approval is signed like any that is given now: who requires signatures, or drops a key, means it too.
func TestStandingApprovalIsSigned(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	unsigned := m.allowed(m.policyOf(CreatePolicy, nil))
	for login, account := range map[string]string{"alice": "data", "bob": "platform"} {
		p := member(AddKey, account, login, "")
		p.Args[ArgKey] = publicKey(login)
		m.allowed(p)
	}
	approved, refusal := m.fires(unsigned)
	if refusal != nil {
		t.Fatalf("the policy's run was refused: %v", refusal)
	}
	m.allowed(&Propose{By: "alice", Kind: RequireSignatures, Nonce: strings.Repeat("0", 32),
		Args: map[string]string{ArgKeys: m.s.KeyList()}})
	m.in(approved, Pending)
	_, refusal = m.fires(unsigned)
	m.refused(refusal, "must be signed")

	signed := m.allowed(m.policyOf(AlterPolicy, map[string]string{ArgInstances: "5", ArgRuns: "5"}))
	begun, refusal := m.fires(signed)
	if refusal != nil {
		t.Fatalf("the policy's run was refused: %v", refusal)
	}
	m.must(&Claim{ID: begun, Agent: "a"})
	waiting, refusal := m.fires(signed)
	if refusal != nil {
		t.Fatalf("the policy's run was refused: %v", refusal)
	}
	spare := member(AddKey, "platform", "bob", "")
	spare.Args[ArgKey] = publicKey("spare")
	m.allowed(spare)
	lost := member(DropKey, "platform", "bob", "")
	lost.Args[ArgKey] = publicKey("bob")
	m.allowed(lost)
	m.in(waiting, Pending)
	_, refusal = m.fires(signed)
	m.refused(refusal, "has no key")
	r := m.in(begun, Executing)
	if refusal := m.s.VerifyApprovals(&r); refusal != nil {
		t.Errorf("work that had begun is no longer proven: %v", refusal)
	}
}

func TestPolicyRunRequiresVerifiedPolicy(t *testing.T) {
	t.Parallel()
	for what, tamper := range map[string]func(made, r *Request){
		"":                              func(*Request, *Request) {},
		"1 of 2 approvals":              func(made, _ *Request) { made.Approvals[0].Revoked = true },
		"two accounts and two people":   func(made, _ *Request) { made.Approvals[0].Person = "bob" },
		"request 1 does not match its":  func(made, _ *Request) { made.Args = envelopeArgs(0, nil) },
		"request 2 does not match its":  func(_, r *Request) { r.Nonce = "" },
		"the instance may take":         func(_, r *Request) { r.Plan = builtPlan(map[string]string{"size": "1000000001"}) },
		"it is for another database":    func(_, r *Request) { r.Target.SystemID = "8" },
		"by no predictive policy":       func(_, r *Request) { r.Policy = 9 },
		"approves no statement at all":  func(made, _ *Request) { made.Kind = DropPolicy; made.Hash = HashOf(made, "c"); rehash(made) },
		"was approved by no predictive": func(made, _ *Request) { made.Phase = Failed },
	} {
		m := newMachine(t)
		policy := m.allowed(m.policyOf(CreatePolicy, nil))
		id, refusal := m.fires(policy)
		if refusal != nil {
			t.Fatalf("the policy's run was refused: %v", refusal)
		}
		m.must(&Claim{ID: id, Agent: "a"})
		r := m.in(id, Executing)
		tamper(m.s.d.find(policy), &r)
		switch refusal := m.s.VerifyApprovals(&r); {
		case what != "":
			m.refused(refusal, what)
		case refusal != nil:
			t.Errorf("refusal = %v, want none", refusal)
		}
	}
}

// rehash makes the approvals match the modified request.
func rehash(r *Request) {
	for i := range r.Approvals {
		r.Approvals[i].Hash = r.Hash
	}
}

// The request of a policy stays at hand as long as the policy, and whatever it has approved.
func TestPolicyIsNotArchived(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	archive := func() {
		t.Helper()
		m.must(&Archive{Requests: m.s.d.proposed(), Entries: m.s.Entries()})
		b, err := m.s.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Restore(b); err != nil {
			t.Fatal(err)
		}
	}

	policy := m.allowed(m.policyOf(CreatePolicy, nil))
	archive()
	id, refusal := m.fires(policy)
	if refusal != nil {
		t.Fatalf("the policy's run was refused: %v", refusal)
	}

	m.must(&Claim{ID: id, Agent: "a"})
	m.allowed(m.policyOf(DropPolicy, nil))
	archive()
	r := m.in(id, Executing)
	if refusal := m.s.VerifyApprovals(&r); refusal != nil {
		t.Errorf("VerifyApprovals without the policy = %v, want nil", refusal)
	}
	m.must(&Complete{Hold: Hold{ID: id, Agent: "a", Fence: r.Fence}})
	archive()
	if !m.s.InArchive(policy) || !m.s.InArchive(id) {
		t.Error("they stay after all is over")
	}
}

// A recovered copy may lack the entry that paused a policy.
func TestRecoveredPoliciesArePaused(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	policy := m.allowed(m.policyOf(CreatePolicy, nil))
	m.must(&Recover{Agent: "a"})
	m.allowed(proposal("alice", 0))
	_, refusal := m.fires(policy)
	m.refused(refusal, "operator has paused it")
}

func TestPolicyRunsIgnoreProposersRequestLimit(t *testing.T) {
	t.Parallel()
	for _, limited := range []bool{false, true} {
		m := newMachine(t)
		m.s.d.Limited = limited
		policy := m.allowed(m.policyOf(CreatePolicy, nil))
		for n := range maxPerProposer {
			m.must(proposal("alice", n+1))
		}
		if _, refusal := m.fires(policy); refusal != nil {
			t.Errorf("the policy's run was refused: %v", refusal)
		}
		m.refused(m.do(policyRun("y")).Refusal, "10 open requests")
	}
}

func TestOnlyOnePendingRunExceedsProposersRequestLimit(t *testing.T) {
	t.Parallel()
	for _, limited := range []bool{false, true} {
		m := newMachine(t)
		m.s.d.Limited = limited
		m.allowed(m.policyOf(CreatePolicy, nil))
		for n := range maxPerProposer {
			m.must(proposal("alice", n+1))
		}

		m.must(policyRun("x"))
		m.refused(m.do(policyRun("y")).Refusal, "11 open requests")
	}
}
