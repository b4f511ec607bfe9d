package state

import (
	"strings"
	"testing"
)

// Holes that were found in other products with approvals, each as a test that names it.

// approve approves a request with the hash that it has now.
func (m *machine) approve(by string, id uint64) *Refusal {
	m.t.Helper()
	r, _ := m.s.Request(id)
	return m.do(&Approve{By: by, ID: id, Hash: r.Hash}).Refusal
}

// decide proposes something and has both accounts approve it.
func (m *machine) decide(p *Propose) (id uint64) {
	m.t.Helper()
	id = m.must(p).Request
	for _, by := range []string{"alice", "bob"} {
		if refusal := m.approve(by, id); refusal != nil {
			m.t.Fatalf("the approval by %s was refused: %v", by, refusal)
		}
	}
	return id
}

// in ends the test unless a request is in a phase.
func (m *machine) in(id uint64, want Phase) Request {
	m.t.Helper()
	r, refusal := m.s.Request(id)
	if refusal != nil || r.Phase != want {
		m.t.Fatalf("request %d is %s (%s, %v), want %s", id, r.Phase, r.Message, refusal, want)
	}
	return r
}

// refused ends the test unless a command was refused with these words.
func (m *machine) refused(refusal *Refusal, words string) {
	m.t.Helper()
	if refusal == nil || !strings.Contains(refusal.Message, words) {
		m.t.Fatalf("refusal %v, want %q", refusal, words)
	}
}

// member asks for a change of an account's members.
func member(kind Kind, account, login, person string) *Propose {
	return &Propose{By: "alice", Kind: kind, Nonce: strings.Repeat("0", 32),
		Args: map[string]string{ArgAccount: account, ArgLogin: login, ArgPerson: person}}
}

// OpenBao, hoop.dev and Kviklet count one person for every role that he has.
func TestOnePersonCannotFillBothAccounts(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "alice_at_home")
	both := m.do(member(AddMember, "platform", "alice_at_home", "alice"))
	m.refused(both.Refusal, `person "alice" is a member of account data`)
	m.decide(member(AddMember, "data", "alice_at_home", "alice"))
	id := m.must(proposal("bob", 1)).Request
	if refusal := m.approve("alice", id); refusal != nil {
		t.Fatalf("the approval was refused: %v", refusal)
	}
	m.refused(m.approve("alice_at_home", id), `"alice" has approved request`)
	m.in(id, Pending)
}

// TUF's implementations counted signatures, not keys: the same key was two of two.
func TestOneKeyIsNotTwoPeople(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	key := func(account, login string) *Propose {
		p := member(AddKey, account, login, "")
		p.Args[ArgKey] = publicKey("one and the same")
		return p
	}
	m.decide(key("data", "alice"))
	m.refused(m.do(key("platform", "bob")).Refusal, "another person")
}

// Teleport's tctl, bytebase's owner and hoop.dev's administrator approve what they like.
func TestNobodyForcesAnApproval(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "analyst")
	id := m.must(proposal("analyst", 1)).Request
	m.refused(m.approve("", id), "not enrolled") // the operator of an agent
	m.refused(m.approve("analyst", id), "may not approve")
	m.refused(m.do(&Claim{ID: id, Agent: "a"}).Refusal, "is PENDING")
	if r := m.in(id, Pending); len(r.Approvals) != 0 {
		t.Fatalf("approvals %+v, want none", r.Approvals)
	}
}

// In Archery, a click in a second window approved the next step too.
func TestDoubleClickIsOneApproval(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	id := m.must(proposal("alice", 1)).Request
	if refusal := m.approve("alice", id); refusal != nil {
		t.Fatalf("the approval was refused: %v", refusal)
	}
	m.refused(m.approve("alice", id), `"alice" has approved request 1 already`)
	if r := m.in(id, Pending); len(r.ActiveApprovals()) != 1 {
		t.Fatalf("approvals %+v, want one active approval", r.Approvals)
	}
}

// GitLab, Kviklet and bytebase had moments in which an approval stood for a text that was edited after it. Here,
// another text is another request.
func TestApprovalHoldsForOneTextOnly(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	seen := m.in(m.must(proposal("alice", 1)).Request, Pending)
	edited := proposal("alice", 1)
	edited.Statement = "CREATE PREDICTIVE INSTANCE ... WITH (everything)"
	id := m.must(edited).Request
	m.refused(m.do(&Approve{By: "bob", ID: id, Hash: seen.Hash}).Refusal, "the hash given is not the hash of request 2")
}

// Terraform's word for it: the plan was made before something else was applied.
func TestSavedPlanIsStale(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	first, second := m.decide(proposal("alice", 1)), m.decide(proposal("alice", 1))
	planned := proposal("alice", 1)
	planned.Base = m.s.Versions(planned.Kind, planned.Target)
	m.must(&Claim{ID: first, Agent: "a"})
	m.must(&Complete{Hold: Hold{ID: first, Agent: "a", Fence: m.in(first, Executing).Fence}})
	m.in(second, Stale)
	m.refused(m.do(&Claim{ID: second, Agent: "a"}).Refusal, "is STALE")
	planned.Kind = AlterInstance // it exists by now, but is not what was planned for
	m.refused(m.do(planned).Refusal, "has changed since the plan was made")
}

// Google's PAM and Kviklet look at who may approve only when they count: approvals of people who left went on counting.
func TestApprovalsEndWithTheMembership(t *testing.T) {
	t.Parallel()
	for account, other := range map[string]string{"data": "bob", "platform": "alice"} {
		m := newMachine(t, "amy")
		m.decide(member(AddMember, account, "amy", "amy"))
		id := m.must(proposal("alice", 1)).Request
		for _, by := range []string{"amy", other} {
			if refusal := m.approve(by, id); refusal != nil {
				t.Fatalf("the approval was refused: %v", refusal)
			}
		}
		m.in(id, Approved)
		m.decide(member(DropMember, account, "amy", ""))
		m.in(id, Stale)
		m.refused(m.do(&Claim{ID: id, Agent: "a"}).Refusal, "is STALE")
	}
}

// Bytebase 3.17 executed approved tasks several times.
func TestApprovedWorkIsDoneOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	id := m.decide(proposal("alice", 1))
	m.must(&Claim{ID: id, Agent: "a"})
	m.refused(m.do(&Claim{ID: id, Agent: "a"}).Refusal, "is EXECUTING")
	done := Hold{ID: id, Agent: "a", Fence: m.in(id, Executing).Fence}
	m.must(&Complete{Hold: done})
	once := m.s.Instances()
	m.must(&Complete{Hold: done}) // the answer to the first report was lost
	if again := m.s.Instances(); len(again) != 1 || again[0] != once[0] {
		t.Fatalf("a repeated report changed the instances from %+v to %+v", once, again)
	}
	m.refused(m.do(&Claim{ID: id, Agent: "a"}).Refusal, "is EXECUTED")
}

// In hoop.dev, nobody could reject any more what had been approved, until its issue 858.
func TestOnePersonStopsWhatTwoApproved(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	id := m.decide(proposal("alice", 1))
	m.must(&Reject{By: "bob", ID: id})
	m.in(id, Rejected)
	m.refused(m.do(&Claim{ID: id, Agent: "a"}).Refusal, "is REJECTED")
	id = m.decide(proposal("alice", 1))
	m.must(&Withdraw{By: "alice", ID: id})
	m.in(id, Withdrawn)
}

// StrongDM can skip a step that nobody answers.
func TestSilenceIsNoApproval(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	id := m.must(proposal("alice", 1)).Request
	if refusal := m.approve("alice", id); refusal != nil {
		t.Fatalf("the approval was refused: %v", refusal)
	}
	m.now = m.in(id, Pending).ExpiresAt
	m.must(&Tick{})
	m.in(id, Expired)
	m.refused(m.approve("bob", id), "is EXPIRED")
}

// A request must not live longer because somebody with a slow clock leads for a while.
func TestTimeDoesNotGoBack(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	before := m.s.Clock()
	m.now -= 3600_000
	m.must(&Tick{})
	if now := m.s.Clock(); now != before {
		t.Fatalf("the clock moved from %d to %d, want no change", before, now)
	}
}

// What is only ever wrong if something else is: the claim believes nothing that it can see for itself.
func TestClaimTrustsNothing(t *testing.T) {
	t.Parallel()
	for what, tamper := range map[string]func(*data, *Request){
		"is no longer a member":                  func(d *data, _ *Request) { d.Members["bob"].Account = "data" },
		"has 1 of 2 approvals":                   func(_ *data, r *Request) { r.Approvals[0].Revoked = true },
		"do not come from two accounts and two ": func(_ *data, r *Request) { r.Approvals[0].Person = "bob" },
		"does not match its hash":                func(_ *data, r *Request) { r.Plan = "{}" },
		"must be signed":                         func(d *data, _ *Request) { d.SignedSince = 1 },
		"already exists": func(d *data, r *Request) {
			d.Instances[instanceKey(r.Target)] = &Instance{Exists: true}
		},
	} {
		m := newMachine(t)
		id := m.decide(proposal("alice", 1))
		tamper(&m.s.d, m.s.d.find(id))
		m.refused(m.do(&Claim{ID: id, Agent: "a"}).Refusal, what)
	}
}

func TestSnapshotExcludesLaterCommands(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	id := m.decide(proposal("alice", 1))
	still := m.s.Copy()
	before, err := still.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	m.must(&Revoke{By: "bob", ID: id})
	m.must(&Freeze{By: "bob"})
	if after, err := still.Snapshot(); err != nil || string(before) != string(after) {
		t.Fatalf("later commands changed the snapshot (error: %v):\n%s\n%s", err, before, after)
	}
}
