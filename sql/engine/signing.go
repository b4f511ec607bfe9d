package engine

import (
	"context"
	"fmt"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
)

func approve(ctx context.Context, s *querySession, st ast.ApproveRequest, hash string) (state.Request, error) {
	if st.Signed {
		return s.e.o.Governance.ApproveSigned(ctx, s.login.Name, st.ID, hash, st.Signature)
	}
	return s.e.o.Governance.Approve(ctx, s.login.Name, st.ID, hash)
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
	file, ok := keyFiles[keyType]
	if !ok {
		file = "id_ecdsa"
	}
	return fmt.Sprintf(`\set signature `+"`"+`echo '%s' | ssh-keygen -q -Y sign -n %s `+
		`-f "${APPROVAL_KEY:-$HOME/.ssh/%s}"`+"`"+` \\ APPROVE REQUEST %d HASH '%s' SIGNATURE :'signature';`,
		line[:len(line)-1], state.Namespace, file, r.ID, r.Hash)
}
