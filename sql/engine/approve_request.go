package engine

import (
	"cmp"
	"context"
	"fmt"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/sqlerr"
)

// approveRequest approves the given hash or, by default, the one shown to this session.
func approveRequest(st ast.ApproveRequest) handler {
	return decision("APPROVE REQUEST", func(ctx context.Context, s *querySession) (r state.Request, err error) {
		g := s.e.o.Governance
		switch hash := cmp.Or(st.Hash, s.proposer.shown[st.ID]); {
		case hash == "":
			if r, err = g.Show(ctx, st.ID); err == nil {
				err = sqlerr.New(sqlerr.ObjectNotInState, "request %d has not been shown in this session", st.ID).
					WithHint("Read it with SHOW REQUEST %[1]d first, or name what you approve: "+
						"APPROVE REQUEST %[1]d HASH '...'.", st.ID)
			}
		case st.Signed:
			r, err = g.ApproveSigned(ctx, s.login.Name, st.ID, hash, st.Signature)
		default:
			r, err = g.Approve(ctx, s.login.Name, st.ID, hash)
		}
		if err == nil && r.Half != "" {
			s.mirror.notice(firstPassword(r, s.login.Account))
		}
		return r, err
	})
}

// keyFiles maps key types to ssh-keygen's default file names.
var keyFiles = map[string]string{
	"ssh-ed25519": "id_ed25519", "sk-ssh-ed25519@openssh.com": "id_ed25519_sk",
	"sk-ecdsa-sha2-nistp256@openssh.com": "id_ecdsa_sk", "ssh-rsa": "id_rsa",
}

// signing returns a psql command that signs and approves a request, or "" if the login cannot sign. The signed text
// contains no characters that are special to psql or the shell.
func signing(g Governance, r state.Request, login string) string {
	line, keyType := g.ToSign(r.ID, login)
	if line == "" {
		return ""
	}
	return fmt.Sprintf(`\set signature `+"`"+`echo '%s' | ssh-keygen -q -Y sign -n %s `+
		`-f "${APPROVAL_KEY:-$HOME/.ssh/%s}"`+"`"+` \\ APPROVE REQUEST %d HASH '%s' SIGNATURE :'signature';`,
		line[:len(line)-1], state.Namespace, cmp.Or(keyFiles[keyType], "id_ecdsa"), r.ID, r.Hash)
}

// firstPassword returns the notice that gives an approver one half of a member's initial password.
func firstPassword(r state.Request, account string) *sqlerr.Error {
	login, person, where := r.Args[state.ArgLogin], r.Args[state.ArgPerson], "ends"
	if account == r.Args[state.ArgAccount] {
		where = "begins"
	}
	return sqlerr.Notice("the first password of login \"%s\" %s with %s", login, where, r.Half).
		WithDetail("The password consists of both halves. The approver of the other account receives the other half.").
		WithHint("Give this half only to %s. It is not shown again, and becomes valid once both accounts have approved.",
			person)
}
