package state

import (
	"strings"
)

const firstPasswordTTL Millis = 7 * 24 * 3600_000

// FirstPassword reports whether the kind creates an initial password, of which each approver receives one half.
func (k Kind) FirstPassword() bool { return k == AddPerson || k == ResetPassword }

// checkAddPerson requires a login that is not a member and a person who is not in the other account. Names are compared
// only by ASCII case here, which all versions compute alike. The proposing agent does the full Unicode comparison, and
// a later membership change makes the request stale.
func checkAddPerson(d *data, r *Request) *Refusal {
	account, login, person := r.Args[ArgAccount], r.Args[ArgLogin], r.Args[ArgPerson]
	if refusal := d.checkAccount(account); refusal != nil {
		return refusal
	}
	if refusal := checkLogin(login, person); refusal != nil {
		return refusal
	}
	if strings.Contains(login, " ") { // in reader logins, a space precedes the agent's name
		return refuse(codeInvalidName, "login %q has a space in it", login)
	}
	if m, ok := d.Members[login]; ok && m.Account != "" {
		return refuse(codeDuplicate, "login %q is a member of account %s already", login, m.Account).
			hint("ALTER ACCOUNT %s RESET PASSWORD OF %s replaces a lost password.", m.Account, login)
	}
	for _, other := range sortedKeys(d.Members) {
		if m := d.Members[other]; m.Account != "" && m.Account != account && asciiLower(m.Person) == asciiLower(person) {
			return SamePerson(person, *m)
		}
	}
	return nil
}

// SamePerson returns the refusal for a person who has a login in the other account.
func SamePerson(person string, m Member) *Refusal {
	return refuse(codePrivilege, "%q is %q, who is a member of account %s as %q", person, m.Person, m.Account, m.Login).
		hint("The two accounts must be held by different people. Give two people of one name their full names.")
}

func asciiLower(s string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

// addPerson creates a member, discarding any earlier state of the login.
func addPerson(x *step, r *Request) string {
	m := &Member{Login: r.Args[ArgLogin], Account: r.Args[ArgAccount], Person: r.Args[ArgPerson], Role: r.Args[ArgRole]}
	x.d.Members[m.Login] = m
	x.giveFirstPassword(m, r)
	return "login " + m.Login + " of " + m.Person + " is a member of account " + m.Account
}

func resetPassword(x *step, r *Request) string {
	m := x.d.Members[r.Args[ArgLogin]]
	x.giveFirstPassword(m, r)
	return "login " + m.Login + " has a new first password"
}

// giveFirstPassword sets the member's initial password. It increments the account's epoch to invalidate approvals made
// with the old password.
func (x *step) giveFirstPassword(m *Member, r *Request) {
	m.Verifier, m.Until = r.Code, x.d.Clock+firstPasswordTTL
	r.Code = ""
	x.newEpoch(m.Account)
}

// checkOwnPassword refuses decisions by a member who still has the initial password, because the approvers have seen its
// halves.
func (m *Member) checkOwnPassword() *Refusal {
	if m.Until == 0 {
		return nil
	}
	return refuse(codeNotInState, "login %q still has its first password", m.Login).
		hint(`Choose one of your own first: \password in psql.`)
}
