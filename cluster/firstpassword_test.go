package cluster

import (
	"testing"

	"foreshadow/cluster/signature/signtest"
	"foreshadow/cluster/state"
	"foreshadow/pgwire/auth"
	"foreshadow/sql/sqlerr"
)

// This applies in either order, with or without signatures.
func TestEachAccountReceivesHalfOfFirstPassword(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 1)
	n := c.nodes["agent-1"]
	carol := map[string]string{state.ArgAccount: "data_owner", state.ArgLogin: "carol", state.ArgPerson: "Carol"}
	for i, q := range []struct {
		kind  state.Kind
		order []string
	}{{state.AddPerson, []string{"alice", "bob"}}, {state.ResetPassword, []string{"bob", "alice"}}} {
		r := propose(t, n, state.Propose{By: "analyst", Kind: q.kind, Statement: "ALTER ACCOUNT", Args: carol})
		half := map[string]string{}
		for _, by := range q.order {
			half[by] = approve(t, n, by, r.ID).Half
		}
		verifier, err := n.Verifier(wait(t), "carol")
		if err != nil || !auth.Matches(verifier, half["alice"]+half["bob"]) || len(half["alice"]+half["bob"]) != 25 {
			t.Fatalf("case %d: halves = %q, want 25 characters that match %q (error: %v)", i, half, verifier, err)
		}
		again, err := n.Show(wait(t), r.ID)
		if err != nil || again.Phase != state.Executed || again.Half != "" || again.Code != "" {
			t.Fatalf("%d: shown again: %+v %v, want EXECUTED without the password", i, again, err)
		}
	}
	r := propose(t, n, createRequest("analyst", "x", ""))
	_, err := n.Approve(wait(t), "carol", r.ID, r.Hash)
	wantCode(t, err, sqlerr.ObjectNotInState)

	for login, account := range map[string]string{"alice": "data_owner", "bob": "platform_owner"} {
		decide(t, n, state.Propose{By: "analyst", Kind: state.AddKey, Args: map[string]string{state.ArgAccount: account,
			state.ArgLogin: login, state.ArgKey: signtest.Public(signtest.Key(login))}})
	}
	r = propose(t, n, state.Propose{By: "analyst", Kind: state.ResetPassword, Statement: "ALTER ACCOUNT", Args: carol})
	half := map[string]string{}
	for _, by := range []string{"bob", "alice"} {
		line, _ := n.Local.ToSign(r.ID, by)
		r, err = n.ApproveSigned(wait(t), by, r.ID, r.Hash, signtest.Sign(signtest.Key(by), state.Namespace, line))
		if err != nil {
			t.Fatal(err)
		}
		half[by] = r.Half
	}
	if verifier, err := n.Verifier(wait(t), "carol"); err != nil || !auth.Matches(verifier, half["alice"]+half["bob"]) {
		t.Errorf("halves after signed approvals = %q, want them to match %q (error: %v)", half, verifier, err)
	}
}
