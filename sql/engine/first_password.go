package engine

import (
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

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
