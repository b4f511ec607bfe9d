package state

import (
	"strings"

	"foreshadow/cluster/signature"
)

// Key is a public key with which a login signs approvals. Dropped keys stay on record, like their signatures.
type Key struct {
	Login   string `json:"login"`
	Person  string `json:"person"`
	Public  string `json:"public"`            // type and base64, as in a .pub file
	Request uint64 `json:"request"`           // the request that registered the key
	Dropped uint64 `json:"dropped,omitempty"` // log index
}

// Fingerprint returns the fingerprint that ssh-keygen -l shows.
func (k *Key) Fingerprint() string {
	key, err := signature.ParseKey(k.Public)
	if err != nil {
		return ""
	}
	return key.Fingerprint()
}

// keysKey versions the keys and the requirement to sign.
const keysKey = "keys"

// Keys returns all keys, including dropped ones, in order of registration.
func (s *State) Keys() []Key { return append([]Key(nil), s.d.Keys...) }

// SignaturesRequired reports whether every approval must be signed.
func (s *State) SignaturesRequired() bool { return s.d.SignedSince != 0 }

// KeyList lists the active keys. Approving REQUIRE SIGNATURES approves this list; adding any later key needs signatures
// made with these keys.
func (s *State) KeyList() string { return s.d.keyList() }

func (d *data) keyList() string {
	var out []string
	for i := range d.Keys {
		if k := &d.Keys[i]; k.Dropped == 0 {
			out = append(out, k.Login+" "+k.Fingerprint())
		}
	}
	return strings.Join(out, ", ")
}

// checkAddKey requires a supported key that has never belonged to another person.
func checkAddKey(d *data, r *Request) *Refusal {
	if refusal := checkMember(d, r); refusal != nil {
		return refusal
	}
	key, err := signature.ParseKey(r.Args[ArgKey])
	if err != nil {
		return refuse(codeInvalid, "the key is refused: %v", err).
			hint("Give the line of a .pub file. Ed25519, ECDSA, RSA of at least 3072 bits and security keys can sign.")
	}
	for _, k := range d.Keys {
		switch {
		case k.Public != key.String():
		case k.Person != d.Members[r.Args[ArgLogin]].Person:
			return refuse(codePrivilege, "key %s is that of %q, another person", key.Fingerprint(), k.Login).
				hint("Two people need two keys.")
		case k.Login == r.Args[ArgLogin] && k.Dropped == 0:
			return refuse(codeDuplicate, "%q has key %s already", k.Login, key.Fingerprint())
		}
	}
	return nil
}

func addKey(x *step, r *Request) string {
	key, _ := signature.ParseKey(r.Args[ArgKey]) // validated by checkAddKey
	login := r.Args[ArgLogin]
	x.d.Keys = append(x.d.Keys, Key{Login: login, Person: x.d.Members[login].Person, Public: key.String(), Request: r.ID})
	x.bump(keysKey)
	return "key " + key.Fingerprint() + " of " + login + " is registered"
}

// key finds a login's active key by fingerprint or public key.
func (d *data) key(login, name string) *Key {
	if key, err := signature.ParseKey(name); err == nil {
		name = key.Fingerprint()
	}
	for i := range d.Keys {
		if k := &d.Keys[i]; k.Login == login && k.Dropped == 0 && k.Fingerprint() == name {
			return k
		}
	}
	return nil
}

func checkDropKey(d *data, r *Request) *Refusal {
	if refusal := checkMember(d, r); refusal != nil {
		return refusal
	}
	k := d.key(r.Args[ArgLogin], r.Args[ArgKey])
	if k == nil {
		return refuse(codeUndefined, "%q has no key %q", r.Args[ArgLogin], r.Args[ArgKey]).
			hint("SELECT * FROM foreshadow.keys lists them by their fingerprints.")
	}
	return d.checkSigners(r.Args[ArgAccount], func(other *Key) bool { return other == k })
}

// dropKey also invalidates the key's approvals of requests that have not started.
func dropKey(x *step, r *Request) string {
	k := x.d.key(r.Args[ArgLogin], r.Args[ArgKey])
	k.Dropped = x.index
	x.bump(keysKey)
	x.endInvalidApprovals()
	return "key " + k.Fingerprint() + " of " + k.Login + " is no longer valid"
}

func (x *step) dropKeysOf(login string) {
	for i := range x.d.Keys {
		if k := &x.d.Keys[i]; k.Login == login && k.Dropped == 0 {
			k.Dropped = x.index
			x.bump(keysKey)
		}
	}
}

// canSign reports whether an account has an active key that without does not exclude.
func (d *data) canSign(account string, without func(*Key) bool) bool {
	for i := range d.Keys {
		if k := &d.Keys[i]; k.Dropped == 0 && d.Members[k.Login].Account == account && !without(k) {
			return true
		}
	}
	return false
}

// checkSigners refuses to remove an account's last key while signatures are required, since that would block all
// decisions.
func (d *data) checkSigners(account string, without func(*Key) bool) *Refusal {
	if d.SignedSince == 0 || d.canSign(account, without) {
		return nil
	}
	return refuse(codeNotInState, "account %s would have no key left, and approvals must be signed", account).
		hint("Add another key first.")
}

// checkRequireSignatures requires keys in both accounts, and a request that lists all of them.
func checkRequireSignatures(d *data, r *Request) *Refusal {
	if d.SignedSince != 0 {
		return refuse(codeNotInState, "approvals must already be signed")
	}
	for _, a := range d.Accounts {
		if !d.canSign(a.Name, func(*Key) bool { return false }) {
			return refuse(codeNotInState, "no member of account %s has a key", a.Name).
				hint("ALTER ACCOUNT %s ADD KEY '...' FOR ... registers one.", a.Name)
		}
	}
	if r.Args[ArgKeys] != d.keyList() {
		return refuse(codeNotInState, "the keys have changed since the plan was made").hint("Propose it again.")
	}
	return nil
}

func requireSignatures(x *step, _ *Request) string {
	x.d.SignedSince = x.index
	x.bump(keysKey)
	x.endInvalidApprovals()
	return "approvals must be signed"
}

func checkWaiveSignatures(d *data, _ *Request) *Refusal {
	if d.SignedSince == 0 {
		return refuse(codeNotInState, "approvals need not be signed")
	}
	return nil
}

func waiveSignatures(x *step, _ *Request) string {
	x.d.SignedSince = 0
	x.bump(keysKey)
	return "approvals need not be signed"
}
