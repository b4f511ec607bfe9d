package agent

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"

	"foreshadow/cluster/state"
	"foreshadow/sql/catalog"
)

// TestHolders holds that only members who never had a role on the primary are admitted as approvers to instances, where
// these read all rows.
func TestHolders(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "role-holders")
	roles, failed := map[string]bool{}, errors.New("the mirror is not ready")
	open := func() *roleHolders {
		r, err := openRoleHolders(file, func(role string) (bool, error) { return roles[role], failed }, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	ann, bob := state.Member{Login: "ann", Account: "data_owner"}, state.Member{Login: "bob", Role: "clerk", Account: "platform_owner"}
	r := open()
	want := func(m state.Member, role string) {
		t.Helper()
		if got, err := r.role(m); got != role || !errors.Is(err, failed) {
			t.Errorf("%s is %s: %v", m.Login, got, err)
		}
	}
	want(ann, "ann") // with the error
	failed = nil
	want(ann, catalog.Approver)
	roles["clerk"] = true
	r.record([]state.Member{ann, bob})
	want(bob, "clerk")
	delete(roles, "clerk") // dropped, or renamed by himself
	want(bob, "clerk")
	r = open()
	want(bob, "clerk")
	want(ann, catalog.Approver)
}
