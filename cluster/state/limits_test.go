package state

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// machine applies commands one after the other, a second apart.
type machine struct {
	t     testing.TB
	s     *State
	index uint64
	now   Millis
}

func newMachine(t testing.TB, readers ...string) *machine {
	t.Helper()
	m := &machine{t: t, s: New(), now: 1_000_000}
	b := &Bootstrap{Cluster: "c", Accounts: [2]string{"data", "platform"}, Members: []Member{
		{Login: "alice", Account: "data", Person: "alice"}, {Login: "bob", Account: "platform", Person: "bob"},
	}}
	for _, r := range readers {
		b.Members = append(b.Members, Member{Login: r, Person: r})
	}
	m.must(b)
	return m
}

func (m *machine) do(c Command) Result {
	m.t.Helper()
	m.index, m.now = m.index+1, m.now+1000
	e, err := Encode(Envelope{Op: fmt.Sprint("op", m.index), Stamp: m.now, Command: c})
	if err != nil {
		m.t.Fatal(err)
	}
	res, err := m.s.Apply(m.index, e)
	if err != nil {
		m.t.Fatal(err)
	}
	return res
}

func (m *machine) must(c Command) Result {
	m.t.Helper()
	res := m.do(c)
	if res.Refusal != nil {
		m.t.Fatalf("%T was refused: %v", c, res.Refusal)
	}
	return res
}

// proposal is one to create an instance, or to unfreeze.
func proposal(by string, n int) *Propose {
	if n == 0 {
		return &Propose{By: by, Kind: Unfreeze, Nonce: strings.Repeat("0", 32)}
	}
	return &Propose{By: by, Kind: CreateInstance, Target: Target{Agent: "a", Source: "s", Name: fmt.Sprint(by, n)},
		Nonce: strings.Repeat("0", 32)}
}

func TestOpenRequestsBlockNeitherMembersNorUnfreeze(t *testing.T) {
	t.Parallel()
	readers := []string{"r1", "r2", "r3", "r4", "r5", "r6"}
	m := newMachine(t, readers...)
	m.must(&LimitLogins{})
	for _, r := range readers[:5] {
		for n := range maxPerProposer {
			m.must(proposal(r, n+1))
		}
	}
	if res := m.do(proposal("r6", 1)); res.Refusal == nil || res.Refusal.Code != codeLimit {
		t.Fatalf("a reader login beyond the limit: %+v, want SQLSTATE %s", res, codeLimit)
	}
	for n := range maxPerProposer {
		m.must(proposal("alice", n+1))
	}
	if res := m.do(proposal("alice", 99)); res.Refusal == nil || res.Refusal.Code != codeLimit {
		t.Fatalf("a member beyond the limit: %+v, want SQLSTATE %s", res, codeLimit)
	}
	m.must(&Freeze{By: "bob"})
	m.must(proposal("alice", 0))
}

// Operation ids do not grow without bound, whatever is refused; a restored state forgets the same ones.
func TestOperationsAreForgotten(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.must(&LimitLogins{})
	for range maxOps + 10 {
		m.now -= 999 // many in a second
		m.do(&Withdraw{By: "nobody", ID: 1})
	}

	if n := len(m.s.d.Ops); n > maxOps+1 {
		t.Fatalf("%d operation ids are kept, want at most %d", n, maxOps+1)
	}
	b, err := m.s.Snapshot()
	if err != nil {
		t.Fatal(err)
	}

	twin, err := Restore(b)
	if err != nil {
		t.Fatal(err)
	}
	m.must(&Tick{})
	before := m.s
	m.s, m.index, m.now = twin, m.index-1, m.now-1000
	m.must(&Tick{})
	a, _ := before.Snapshot()
	if b, _ := m.s.Snapshot(); string(a) != string(b) {
		t.Fatal("the restored state differs")
	}
}

func TestAdmitRefusesBeforeWritingButPassesRepeats(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "r")
	m.must(&LimitLogins{})
	for _, c := range []Command{
		proposal("nobody", 1), proposal("r", 0), &Approve{By: "alice", ID: 1, Hash: strings.Repeat("x", 1<<20)},
	} {
		if m.s.Admit(Envelope{Op: "new", Command: c}) == nil {
			t.Errorf("%T is admitted, want a refusal", c)
		}
	}
	for n := range maxPerProposer {
		m.must(proposal("r", n+1))
	}
	last := fmt.Sprint("op", m.index)
	if m.s.Admit(Envelope{Op: "new", Command: proposal("r", 11)}) == nil ||
		m.s.Admit(Envelope{Op: last, Command: proposal("r", 11)}) != nil {
		t.Error("the eleventh is admitted, or a repeated one is not")
	}
}

// A state of version 1 has no field that version 1 does not know, until the first of the new commands is applied. Then
// what is old moves into pages, and the snapshot becomes small.
func TestVersion1StateStaysCompatibleUntilNewCommand(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	const decided = 3000
	for n := range decided {
		id := m.must(proposal("alice", n+1)).Request
		m.must(&Withdraw{By: "alice", ID: id})
	}

	open := m.must(proposal("alice", decided+1)).Request
	old, err := m.s.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"limited", "spent", "archived", "stopped"} {
		if strings.Contains(string(old), `"`+field+`":`) {
			t.Errorf("version 1 does not know the field %s", field)
		}
	}
	if m.s, err = Restore(old); err != nil {
		t.Fatal(err)
	}

	var to Mark
	requests := 0
	for c := m.s.NextMaintenance(); c != nil; c = m.s.NextMaintenance() {
		p := m.must(c).Page
		if p == nil {
			continue // the limits
		}
		text, err := p.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if p, err = DecodePage(text); err != nil || p.From != to || p.Check(p.To) != nil {
			t.Fatalf("page %+v after %+v: %v, want a valid continuation", p.PageHead, to, err)
		}
		to, requests = p.To, requests+len(p.Requests)
	}

	now, err := m.s.Snapshot()
	if err != nil || len(now) > 4*keptBytes || requests+len(m.s.Requests()) != decided+1 {
		t.Errorf("%d of %d bytes are left, %d requests are archived: %v", len(now), len(old), requests, err)
	}
	if r, refusal := m.s.Request(open); refusal != nil || r.Phase != Pending {
		t.Errorf("the open request: %+v %v, want PENDING", r, refusal)
	}
}

func TestLimitsExpireOnTimeAfterClockIsSetBack(t *testing.T) {
	d := New().d
	d.Clock, d.Limited = 100*day, true
	x := &step{d: &d}
	x.spend("analyst of a1", 1<<20)
	d.remember("op", Outcome{})
	want := d.spent("analyst of a1")
	resetTime(x, &Request{Args: map[string]string{ArgBack: strconv.Itoa(50 * day)}})
	if got := d.spent("analyst of a1"); got != want {
		t.Errorf("%d bytes are spent, %d before", got, want)
	}
	d.Clock += day
	d.forgetOps()
	if len(d.Ops) != 0 || d.spent("analyst of a1") != 0 {
		t.Errorf("a day later: %d operations, %d bytes, want none", len(d.Ops), d.spent("analyst of a1"))
	}
}
