package engine

import (
	"context"
	"slices"
	"strings"

	"foreshadow/sql/ast"
	"foreshadow/sql/sqlerr"
)

// setPassword changes the caller's own password; the cleartext never reaches the agent. The login's role name is
// accepted too, because psql's \password uses current_user.
func setPassword(st ast.SetPassword) handler {
	return handler{outsideBlock: true, run: func(ctx context.Context, s *querySession, _ string) (outcome, error) {
		switch {
		case !slices.Contains([]string{s.login.User, s.login.Name, s.login.Role, "current_user", "session_user"}, st.Login):
			return outcome{}, sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to alter role").
				WithDetail("Only your own password can be changed.")
		case !strings.HasPrefix(st.Verifier, "SCRAM-SHA-256$"):
			return outcome{}, sqlerr.New(sqlerr.InvalidParameterValue,
				"the password must be given as a SCRAM-SHA-256 verifier").WithHint("Use \\password in psql.")
		}
		return outcome{tag: "ALTER ROLE"}, s.e.o.Logins.SetVerifier(ctx, s.login, st.Verifier)
	}}
}
