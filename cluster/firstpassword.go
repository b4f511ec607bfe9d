package cluster

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"strings"

	"foreshadow/cluster/state"
	"foreshadow/pgwire/auth"
)

// firstPassword returns the half of an initial password that the approver may see. If the approver is in the new
// member's account, it also returns the verifier of the whole password.
//
// The first half goes to the member's own account; it is generated here and never stored. The second half is derived
// from the request's nonce, which no user sees, so the verifier can be computed in either order of approval. Each
// approver sees only one half. An approver who obtained both could impersonate only a member of their own account.
func (n *Node) firstPassword(r *state.Request, by string) (half, verifier string) {
	second := "-" + secondHalf(r)
	if m, _ := n.Local.Member(by); m.Account != r.Args[state.ArgAccount] {
		return second, ""
	}
	first := strings.ToLower(rand.Text()[:halfSize])
	return first, auth.Verifier(first + second)
}

// halfSize is the length of each half in base32 characters.
const halfSize = 12

func secondHalf(r *state.Request) string {
	h := hmac.New(sha256.New, []byte(r.Nonce))
	h.Write([]byte("second half of the first password"))
	return strings.ToLower(base32.StdEncoding.EncodeToString(h.Sum(nil))[:halfSize])
}

// Bootstrapped reports whether the cluster has been bootstrapped, according to the leader.
func (n *Node) Bootstrapped(ctx context.Context) (bool, error) {
	if err := n.link.barrier(ctx); err != nil {
		return false, err
	}
	return n.Local.ClusterID() != "", nil
}
