package state

import (
	"strings"
	"testing"

	"foreshadow/cluster/signature/signtest"
)

func TestForgedApprovalsFailVerification(t *testing.T) {
	t.Parallel()
	s := New()
	index := uint64(0)
	do := func(c Command) {
		t.Helper()
		index++
		if res, err := s.Apply(index, mustEncode(t, c)); err != nil || res.Refusal != nil {
			t.Fatalf("Apply(%+v): refusal = %v, error = %v, want neither", c, res.Refusal, err)
		}
	}

	approve := func(by string, id uint64, signed bool) {
		t.Helper()
		a := Approve{By: by, ID: id, Hash: s.d.Requests[id-1].Hash}
		if !signed {
			do(&a)
			return
		}
		line, kind := s.ToSign(id, by)
		if kind != "ssh-ed25519" {
			t.Fatalf("%s has a key of type %q, want ssh-ed25519", by, kind)
		}
		do(&SignedApprove{a, signtest.Sign(signtest.Key(by), Namespace, line)})
	}

	propose := func(p Propose) {
		t.Helper()
		p.By, p.Nonce = "alice", strings.Repeat("0", 32)
		do(&p)
	}

	do(&Bootstrap{Cluster: "c", Accounts: [2]string{"a", "b c"}, Members: []Member{
		{Login: "alice", Account: "a", Person: "alice"}, {Login: "bob", Account: "b c", Person: "bob"},
	}})
	for i, holder := range [][2]string{{"alice", "a"}, {"bob", "b c"}} {
		propose(Propose{Kind: AddKey, Args: map[string]string{ArgAccount: holder[1], ArgLogin: holder[0],
			ArgKey: signtest.Public(signtest.Key(holder[0]))}})
		approve("alice", uint64(i)+1, false)
		approve("bob", uint64(i)+1, false)
	}

	propose(Propose{Kind: RequireSignatures, Args: map[string]string{ArgKeys: s.KeyList()}})
	approve("alice", 3, true)
	approve("bob", 3, true)
	propose(Propose{Kind: CreateInstance, Target: Target{Agent: "x", Name: "nq"}})
	approve("alice", 4, true)
	approve("bob", 4, true)
	do(&Claim{ID: 4, Agent: "x"})
	for what, change := range map[string]func(*Request){
		"":                     func(*Request) {},
		"must be signed":       func(r *Request) { r.Approvals[1].Signature = "" },
		"not fit what has":     func(r *Request) { r.Approvals[1].Signature = r.Approvals[0].Signature },
		"do not come from two": func(r *Request) { r.Approvals[1].Account = "a" },
		"1 of 2 approvals":     func(r *Request) { r.Approvals[1].Revoked = true },
		"not match its hash":   func(r *Request) { r.Plan = "{}" },
		"has no key":           func(r *Request) { r.Approvals[1].Login = "ben" },
		"one hash":             func(r *Request) { r.Hash = strings.Repeat("0", 64) },
		"what has to be signed": func(r *Request) {
			r.Approvals = append([]Approval{{Account: "a", Revoked: true}}, r.Approvals...)
		},
	} {
		r, _ := s.Request(4)
		change(&r)
		refusal := s.VerifyApprovals(&r)
		if what == "" && refusal != nil || what != "" && (refusal == nil || !strings.Contains(refusal.Message, what)) {
			t.Errorf("VerifyApprovals: want refusal %q, got %v", what, refusal)
		}
	}
}

// Agents that predate keys halt on unknown fields.
func TestSnapshotOmitsKeyFieldsUntilFirstKey(t *testing.T) {
	t.Parallel()
	s := New()
	for i, c := range []Command{
		&Bootstrap{Cluster: "c", Accounts: [2]string{"a", "b"}, Members: []Member{
			{Login: "alice", Account: "a", Person: "alice"}, {Login: "bob", Account: "b", Person: "bob"},
		}},
		&Propose{By: "alice", Kind: CreateInstance, Target: Target{Agent: "x", Name: "nq"}, Nonce: strings.Repeat("0", 32)},
		&Approve{By: "alice", ID: 1},
	} {
		if a, ok := c.(*Approve); ok {
			a.Hash = s.d.Requests[0].Hash
		}
		if _, err := s.Apply(uint64(i)+1, mustEncode(t, c)); err != nil {
			t.Fatal(err)
		}
	}

	b, err := s.Snapshot()
	if err != nil || !strings.Contains(string(b), `"approvals"`) {
		t.Fatalf("Snapshot = %s, %v, want approvals in it", b, err)
	}
	for _, field := range []string{`"keys"`, `"key"`, `"signed_since"`, `"signature"`} {
		if strings.Contains(string(b), field) {
			t.Errorf("the snapshot has %s, want no field of keys", field)
		}
	}
}
