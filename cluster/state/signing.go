package state

import (
	"fmt"
	"net/url"

	"foreshadow/cluster/signature"
)

// Namespace is the signature namespace of approvals. It prevents the reuse of signatures made for other programs.
const Namespace = "foreshadow-approval@v1"

// signedLine returns the text that an approval signs. It includes the count of the account's earlier approvals, so that
// a revoked approval cannot be replayed.
func (r *Request) signedLine(cluster, account string, before []Approval) string {
	n := 1
	for _, a := range before {
		if a.Account == account {
			n++
		}
	}
	return fmt.Sprintf("foreshadow cluster %s request %d account %s approval %d hash %s\n",
		cluster, r.ID, url.QueryEscape(account), n, HashOf(r, cluster))
}

// ApprovalDetail returns the audit log text of approval number place, which is enough to verify its signature.
func (r *Request) ApprovalDetail(cluster string, place int) string {
	a := &r.Approvals[place]
	detail := "account " + a.Account + " person " + a.Person + " hash " + r.Hash
	if a.Signature != "" {
		detail += " key " + a.Key + "\n" + r.signedLine(cluster, a.Account, r.Approvals[:place]) + a.Signature
	}
	return detail
}

// signer verifies an approval's signature, if one is given or required, and returns the key's fingerprint. Changes made
// after the request was claimed are ignored.
func (d *data) signer(r *Request, a *Approval, before []Approval) (fingerprint string, refusal *Refusal) {
	past := func(index uint64) bool { return index != 0 && (r.Fence == 0 || index < r.Fence) }
	if a.Signature == "" {
		if !kinds[r.Kind].signed && !past(d.SignedSince) {
			return "", nil
		}
		return "", refuse(codePrivilege, "approvals of request %d must be signed", r.ID).
			hint("SHOW REQUEST %d gives the line that signs and approves it, once you have a key in foreshadow.keys.", r.ID)
	}
	key, err := signature.Verify(a.Signature, Namespace, r.signedLine(d.Cluster, a.Account, before))
	if err != nil {
		return "", refuse(codeInvalid, "the signature is refused: %v", err).
			hint("SHOW REQUEST %d gives the line that signs and approves it.", r.ID)
	}
	for i := range d.Keys {
		k := &d.Keys[i]
		if k.Login == a.Login && k.Person == a.Person && k.Public == key.String() && !past(k.Dropped) {
			return key.Fingerprint(), nil
		}
	}
	return "", refuse(codePrivilege, "%q has no key %s", a.Login, key.Fingerprint()).
		hint("Sign with a key that foreshadow.keys lists, or propose ALTER ACCOUNT %s ADD KEY.", a.Account)
}

// verifyApprovals verifies a request's hash and the signatures of its approvals.
func (d *data) verifyApprovals(r *Request) *Refusal {
	if HashOf(r, d.Cluster) != r.Hash {
		return refuse(codeNotInState, "request %d does not match its hash", r.ID)
	}
	for i := range r.Approvals {
		if a := &r.Approvals[i]; !a.Revoked {
			if _, refusal := d.signer(r, a, r.Approvals[:i]); refusal != nil {
				return refusal
			}
		}
	}
	return nil
}

// VerifyApprovals is the agent's last check before it executes a claimed request. The request's exact contents must have been
// approved by two people in two accounts, with signatures if required, or be allowed by a policy that was.
func (s *State) VerifyApprovals(r *Request) *Refusal {
	if r.Policy == 0 {
		if refusal := twoPeople(r); refusal != nil {
			return refusal
		}
		return s.d.verifyApprovals(r)
	}
	made := s.d.find(r.Policy)
	if made == nil || made.Phase != Executed {
		return refuse(codeNotInState, "request %d was approved by no predictive policy", r.ID)
	}
	if refusal := s.VerifyApprovals(withFence(made, r.Fence)); refusal != nil {
		return refusal
	}
	if refusal := Covers(s.d.transferred(made), r); refusal != nil {
		return refusal
	}
	return s.d.verifyApprovals(r)
}

// endInvalidApprovals ends the open requests that have an approval which is no longer valid.
func (x *step) endInvalidApprovals() {
	for _, r := range x.d.Requests {
		if !r.Phase.Open() {
			continue
		}
		if refusal := x.d.verifyApprovals(r); refusal != nil {
			x.move(r, Stale, "cluster", "STALE", "an approval counts no longer: "+refusal.Message)
		}
	}
}

// ToSign returns the line that a login must sign to approve a request, and the type of the login's newest key. Both are
// empty if the login cannot sign.
func (s *State) ToSign(id uint64, login string) (line, keyType string) {
	x := step{d: &s.d}
	m, r, refusal := x.deciding(login, "approve requests", id)
	if refusal != nil || x.mayApprove(r, m) != nil {
		return "", ""
	}
	for _, k := range s.d.Keys {
		if key, err := signature.ParseKey(k.Public); err == nil && k.Login == login && k.Dropped == 0 {
			line, keyType = r.signedLine(s.d.Cluster, m.Account, r.Approvals), key.Type()
		}
	}
	return line, keyType
}

// Signed returns the text that approval number place signs, or would sign.
func (s *State) Signed(r *Request, place int) string {
	return r.signedLine(s.d.Cluster, r.Approvals[place].Account, r.Approvals[:place])
}
