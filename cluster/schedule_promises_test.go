package cluster

import (
	"bytes"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"foreshadow/cluster/state"
)

// check reads everything once more, as a client would, and then looks at what the agents hold.
func (p *playing) check(t *testing.T) []state.Request {
	t.Helper()
	snapshot := p.stage.agree()
	s, err := state.Restore(snapshot) // it checks the chain of the audit log and every hash
	if err != nil {
		t.Fatal(err)
	}
	if again, err := s.Snapshot(); err != nil || !bytes.Equal(snapshot, again) {
		t.Errorf("a restored state gives another snapshot: %v", err)
	}

	for _, r := range s.Requests() {
		for tries := 0; ; tries++ {
			if _, ok := p.read(0, 0, r.ID); ok {
				break
			} else if tries == 300 {
				t.Fatal("no leader came back")
			}
		}
	}

	checkPromises(t, s)
	switch porcupine.CheckOperationsTimeout(rules, p.history, time.Minute) {
	case porcupine.Illegal:
		t.Error("no order of events explains what the clients were told")
	case porcupine.Unknown:
		t.Error("the checker did not come to an end")
	}
	return s.Requests()
}

// checkPromises follows the audit log from its beginning and checks what DESIGN.md says must always hold.
func checkPromises(t *testing.T, s *state.State) {
	t.Helper()
	type past struct {
		entries, claims uint64
		ended           bool
	}
	pasts := map[uint64]*past{0: {}}
	requests := map[uint64]state.Request{}
	for _, r := range s.Requests() {
		requests[r.ID], pasts[r.ID] = r, &past{}
	}

	frozen, members := false, uint64(1)
	busy := map[string]uint64{} // who is at work on an instance
	for _, e := range s.Audit(0) {
		r, p := requests[e.Request], pasts[e.Request]
		p.entries++
		if p.ended {
			t.Errorf("request %d had ended, and then: %+v", r.ID, e)
		}
		name := r.Target.Name
		if e.Action == "CLAIM" {
			p.claims++
			if p.claims > 1 || e.Index != r.Fence {
				t.Errorf("request %d has fence %d and was claimed again: %+v", r.ID, r.Fence, e)
			}
			if frozen && r.Kind != state.Unfreeze {
				t.Errorf("request %d was claimed while all was frozen", r.ID)
			}
			if name != "" && busy[name] != 0 && !r.Kind.Internal() {
				t.Errorf("requests %d and %d were at work on %s at one time", busy[name], r.ID, name)
			}
			if !r.Kind.Internal() {
				busy[name] = r.ID
			}
		}
		if (e.Action == "CLAIM" || e.Action == "APPROVE") && e.At >= r.ExpiresAt {
			t.Errorf("request %d had expired, and then: %+v", r.ID, e)
		}

		switch e.Action {
		case "FREEZE":
			frozen = true
		case "EXECUTE", "FAIL":
			if p.claims != 1 {
				t.Errorf("request %d ended without a claim", r.ID)
			}
			if !r.Kind.Internal() {
				delete(busy, r.Target.Name)
			}
			p.ended = true
			if e.Action == "EXECUTE" && r.Kind == state.Unfreeze {
				frozen = false
			}
			if e.Action == "EXECUTE" && (r.Kind == state.AddMember || r.Kind == state.DropMember) {
				members++
			}
		case "REJECT", "WITHDRAW", "EXPIRE", "STALE":
			p.ended = true
		}
	}

	for id, r := range requests {
		if p := pasts[id]; r.Changes != p.entries || r.Phase.Final() != p.ended || (r.Fence != 0) != (p.claims == 1) {
			t.Errorf("request %d is %s after %d changes, and the audit log says %+v", id, r.Phase, r.Changes, *p)
		}
		if r.Policy != 0 { // the one that two people approved before
			r = requests[r.Policy]
		}
		if a := r.ActiveApprovals(); r.Fence != 0 && (len(a) != 2 || a[0].Account == a[1].Account || a[0].Person == a[1].Person ||
			a[0].Hash != r.Hash || a[1].Hash != r.Hash || max(a[0].Index, a[1].Index) > r.Fence) {
			t.Errorf("request %d was claimed at %d with the approvals %+v", id, r.Fence, a)
		}
	}
	if a := s.Accounts(); a[0].Epoch != members || a[1].Epoch != 1 {
		t.Errorf("the members of %+v changed otherwise than by the %d requests that were executed", a, members-1)
	}
}
