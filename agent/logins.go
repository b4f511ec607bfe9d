package agent

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"foreshadow/agent/config"
	"foreshadow/cluster"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/pgwire/auth"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

// logins say who may sign in: the members of the accounts, whom every agent knows, and the reading logins of this host.
// A member's name is his on every host; a line for it in a users file counts no more. Who has no password as a member
// yet is still the reading login that he was.
type logins struct {
	*cluster.Node
	readers *readers
	holders *holders
}

// Verifier gives what a password is checked against, or "" for nobody.
func (l logins) Verifier(ctx context.Context, user string) (string, error) {
	if _, ok := l.Decider(user); !ok {
		if u, ok := l.readers.find(user); ok {
			return u.Verifier, nil
		}
	}
	verifier, err := l.Node.Verifier(ctx, user) // which may first hear of the member
	if m, ok := l.Decider(user); !ok || m.Until != 0 && l.Now().After(m.Until.Time()) {
		return "", err
	}
	return verifier, err
}

// entered is the name by which governance knows a reading login: with its host's, so that it is never taken for a
// member, nor for somebody on another host. One that would be too long ends with its hash.
func (l logins) entered(user string) string {
	const longest = 63 // as of a role
	name := user + " of " + l.ID()
	if len(name) <= longest {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	end := " " + hex.EncodeToString(sum[:8]) // no member's login has a space
	return strings.ToValidUTF8(name[:longest-len(end)], "") + end
}

// reader finds a reading login, also by the name that governance knows.
func (l logins) reader(name string) (config.User, bool) {
	for user := range l.readers.list() {
		if user == name || l.entered(user) == name {
			return l.readers.find(user)
		}
	}
	return config.User{}, false
}

// Login gives the role that decides what the user may read.
func (l logins) Login(_ context.Context, user string) (engine.Login, error) {
	m, ok := l.Decider(user)
	if !ok {
		u, ok := l.reader(user)
		if !ok {
			return engine.Login{}, sqlerr.New(sqlerr.InvalidAuthorization, "role \"%s\" does not exist", user)
		}
		return engine.Login{Name: l.entered(u.Login), User: u.Login, Role: u.Role}, nil
	}
	role, err := l.holders.role(m)
	return engine.Login{Name: m.Login, User: m.Login, Role: role, Account: m.Account}, err
}

// SetVerifier changes a login's own password. psql sends the verifier of an empty one too.
func (l logins) SetVerifier(ctx context.Context, login engine.Login, verifier string) error {
	if !auth.Valid(verifier) {
		return sqlerr.New(sqlerr.InvalidParameterValue, "the password must come as a SCRAM-SHA-256 verifier").
			WithHint("psql's \\password sends it so.")
	}
	if auth.Opens(verifier, "") {
		return sqlerr.New(sqlerr.InvalidParameterValue, "empty string is not a valid password")
	}
	if login.Account != "" {
		return l.Node.SetVerifier(ctx, login.Name, login.Name, verifier)
	}
	if u, _ := l.readers.find(login.User); u.Verifier == "" {
		return sqlerr.New(sqlerr.ObjectNotInState, "login \"%s\" has no password", login.User).
			WithHint("It signs in by its certificate alone, as the users file says.")
	}
	return l.readers.choose(map[string]string{login.User: verifier})
}

// Propose enters a reading login of this host before its first proposal.
func (l logins) Propose(ctx context.Context, p state.Propose) (state.Request, error) {
	if _, known := l.Member(p.By); !known {
		if err := l.SetReader(ctx, state.Member{Login: p.By, Person: p.By}); err != nil {
			return state.Request{}, err
		}
	}
	return l.Node.Propose(ctx, p)
}

// followLogins is how often logins are looked at again.
const followLogins = 2 * time.Second

// follow reads the users file again when it has changed, and ends the sessions of logins that are gone or are not what
// they were.
func (l logins) follow(ctx context.Context, end func(user string)) error {
	before := l.all()
	for range pace.Every(ctx, followLogins) {
		l.takeOver(ctx)
		l.holders.look(l.Members())
		l.readers.reload()
		now := l.all()
		for user, was := range before {
			if is := now[user]; was.Account != is.Account || was.Role != is.Role || was.Verifier != is.Verifier ||
				was.Certificate != is.Certificate || is.Until > was.Until {
				end(user)
			}
		}
		before = now
	}
	return nil
}

// all gives everybody who may sign in, members without their verifiers.
func (l logins) all() map[string]config.User {
	all := l.readers.list()
	for _, m := range l.Members() {
		if m.Account != "" {
			all[m.Login] = config.User{Member: m, Certificate: l.readers.line(m.Login).Certificate}
		}
	}
	return all
}

// takeOver keeps, once, the passwords that this host's readers chose while release 1 had all logins replicated. What an
// operator set then does not count: it may have been another host's.
func (l logins) takeOver(ctx context.Context) {
	if l.readers.kept() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, followLogins)
	defer cancel()
	if _, err := l.SetUp(ctx); err != nil {
		return // it is tried again
	}
	_, log, err := l.All(ctx)
	if err != nil {
		return
	}
	chosen := map[string]string{}
	for _, e := range log {
		login, ok := strings.CutPrefix(e.Detail, "login ")
		switch {
		case ok && e.Action == "SET PASSWORD" && e.Actor == login:
			if _, reads := l.readers.find(login); reads {
				chosen[login], _ = l.Node.Verifier(ctx, login)
			}
		case ok && e.Action == "SET LOGIN":
			login, _, _ = strings.Cut(login, " role ")
			delete(chosen, login)
		}
	}
	if err := l.readers.choose(chosen); err != nil {
		l.readers.log.Error("passwords of reading logins are not taken over yet", "error", err)
	}
}

// openLogins reads what readers have chosen. A new data folder has nothing to take over.
func (a *Agent) openLogins() error {
	r, err := openReaders(a.settings.Server.UsersFile, a.dir("passwords"), a.options.Users, a.log)
	if err != nil {
		return err
	}
	holders, err := openHolders(a.dir("role-holders"), a.mirror.HasRole, a.log)
	if err != nil {
		return err
	}
	a.logins = logins{a.cluster, r, holders}
	if _, err := os.Stat(a.dir(saltFile)); errors.Is(err, fs.ErrNotExist) {
		return r.choose(nil)
	}
	return nil
}
