package engine

import (
	"context"

	"foreshadow/sql/ast"
)

// Copies manages the named copies of predictive instances. Each copy has a temporary login.
type Copies interface {
	// ManageCopy executes a statement. Except after DROP, it returns the copy's login.
	ManageCopy(ctx context.Context, by Login, st ast.ManageCopy) (user, password string, err error)
	// FindCopy returns a nil target unless user is the login of a copy.
	FindCopy(user string) (password string, target Dialer)
}

func manageCopy(st ast.ManageCopy) handler {
	h := handler{outsideBlock: true, governance: true, timeout: sessionTimeout}
	if st.Verb != ast.DropCopy {
		h.fields = temporaryLoginFields
	}

	h.run = func(ctx context.Context, s *querySession, _ string) (outcome, error) {
		out := outcome{tag: string(st.Verb) + " PREDICTIVE COPY"}
		user, password, err := s.e.o.Copies.ManageCopy(ctx, s.login, st)
		if h.fields != nil {
			out.rows = [][]any{{user, user, password}}
		}
		return out, s.e.redirect(s.login, st.Instance, err)
	}
	return h
}
