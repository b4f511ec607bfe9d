package state

import (
	"cmp"
	"strings"
)

// SetVerifier changes a login's password verifier. A login may change its own. The operator may set that of a read-only
// login, but only the first one of a member; otherwise the operator could act as both accounts.
type SetVerifier struct {
	By       string `json:"by,omitempty"` // the login; "" is the operator
	Login    string `json:"login"`
	Verifier string `json:"verifier"`
}

// apply keeps the verifier out of the audit entry.
func (c *SetVerifier) apply(x *step) (uint64, *Refusal) {
	m, ok := x.d.Members[c.Login]
	if !ok {
		return 0, refuse(codeUndefined, "login %q does not exist", c.Login)
	}
	if c.By != c.Login {
		if c.By != "" {
			return 0, refuse(codePrivilege, "login %q may not change the password of %q", c.By, c.Login)
		}
		if m.Account != "" && m.Verifier != "" {
			return 0, refuse(codePrivilege, "only %q may change this password: the login is a member of account %s",
				c.Login, m.Account).
				hint("A lost password is replaced by dropping the member and adding a new one, which both accounts approve.")
		}
	}

	if refusal := checkVerifier(c.Verifier); refusal != nil {
		return 0, refusal
	}
	if c.By != "" { // each change grows the audit log
		if refusal := x.checkAllowance(c.By, len(c.Verifier)); refusal != nil {
			return 0, refusal
		}
		x.spend(c.By, len(c.Verifier))
	}
	m.Verifier, m.Until = c.Verifier, 0
	x.audit(cmp.Or(c.By, "operator"), "SET PASSWORD", 0, "login "+c.Login)
	return 0, nil
}

func checkVerifier(v string) *Refusal {
	if !strings.HasPrefix(v, "SCRAM-SHA-256$") || strings.Count(v, "$") != 2 || len(v) > 1024 {
		return refuse(codeInvalid, "the password verifier is not of the form "+
			"SCRAM-SHA-256$iterations:salt$StoredKey:ServerKey")
	}
	return nil
}
