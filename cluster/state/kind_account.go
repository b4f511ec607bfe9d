package state

import (
	"cmp"
	"slices"
)

// checkAddMember requires an existing account, a login without one, and a person who is not in the other account.
func checkAddMember(d *data, r *Request) *Refusal {
	account, login := r.Args[ArgAccount], r.Args[ArgLogin]
	person := d.personOf(r)
	if refusal := d.checkAccount(account); refusal != nil {
		return refusal
	}
	if refusal := checkLogin(login, person); refusal != nil {
		return refusal
	}
	if m, ok := d.Members[login]; ok && m.Account != "" {
		return refuse(codeDuplicate, "login %q is a member of account %s already", login, m.Account)
	}
	return checkPerson(d.Members, person, account)
}

// personOf returns the person of an AddMember request: the argument, else the existing login's person, else the login
// name.
func (d *data) personOf(r *Request) string {
	if p := r.Args[ArgPerson]; p != "" {
		return p
	}
	if m, ok := d.Members[r.Args[ArgLogin]]; ok {
		return m.Person
	}
	return r.Args[ArgLogin]
}

func (d *data) checkAccount(name string) *Refusal {
	if slices.ContainsFunc(d.Accounts, func(a Account) bool { return a.Name == name }) {
		return nil
	}
	return refuse(codeUndefined, "account %q does not exist", name).
		hint("The accounts are %s and %s.", d.Accounts[0].Name, d.Accounts[1].Name)
}

// addMember adds a login to an account. A new login has no password until the operator sets one.
func addMember(x *step, r *Request) string {
	login := r.Args[ArgLogin]
	m := Member{Login: login, Role: r.Args[ArgRole]}
	if old, ok := x.d.Members[login]; ok {
		m.Verifier, m.Role = old.Verifier, cmp.Or(m.Role, old.Role)
	}
	m.Role = cmp.Or(m.Role, login)
	m.Account, m.Person = r.Args[ArgAccount], x.d.personOf(r)
	x.d.Members[login] = &m
	x.newEpoch(m.Account)
	return "login " + login + " is a member of account " + m.Account
}

// checkMember requires that the request's login is a member of the request's account.
func checkMember(d *data, r *Request) *Refusal {
	account, login := r.Args[ArgAccount], r.Args[ArgLogin]
	if refusal := d.checkAccount(account); refusal != nil {
		return refusal
	}
	if m, ok := d.Members[login]; !ok || m.Account != account {
		return refuse(codeUndefined, "login %q is not a member of account %s", login, account)
	}
	return nil
}

func checkDropMember(d *data, r *Request) *Refusal {
	if refusal := checkMember(d, r); refusal != nil {
		return refusal
	}
	account, login := r.Args[ArgAccount], r.Args[ArgLogin]
	if d.membersOf(account) == 1 {
		return refuse(codeNotInState, "login %q is the last member of account %s", login, account).
			hint("Add another member first.")
	}
	return d.checkSigners(account, func(k *Key) bool { return k.Login == login })
}

func (d *data) membersOf(account string) int {
	n := 0
	for _, m := range d.Members {
		if m.Account == account {
			n++
		}
	}
	return n
}

// dropMember turns a member into a reader login.
func dropMember(x *step, r *Request) string {
	m := x.d.Members[r.Args[ArgLogin]]
	account := m.Account
	m.Account = ""
	x.dropKeysOf(m.Login)
	x.newEpoch(account)
	return "login " + m.Login + " is no longer a member of account " + account
}

// newEpoch increments an account's epoch, so that pending approvals do not survive a membership change.
func (x *step) newEpoch(account string) {
	x.bump(accountKey(account))
	for i := range x.d.Accounts {
		if a := &x.d.Accounts[i]; a.Name == account {
			a.Epoch = x.d.Versions[accountKey(account)]
		}
	}
}
