package agent

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"foreshadow/agent/config"
	"foreshadow/cluster/durable"
)

// readers are the reading logins of this host: the lines of its users file without an account. They are nobody on other
// hosts. A password that a reader has chosen himself stands in a file of the data folder and counts until the users
// file has another one for him.
type readers struct {
	file string // "" for lines that never change
	own  string // the passwords that readers have chosen
	log  *slog.Logger

	mu     sync.Mutex
	text   string // of the file, as last read
	lines  map[string]config.User
	chosen map[string]choice
}

// choice is a verifier in place of that of the users file, which is known by its hash.
type choice struct{ instead, verifier string }

// openReaders begins with users that the caller has read.
func openReaders(file, own string, users []config.User, log *slog.Logger) (*readers, error) {
	r := &readers{file: file, own: own, log: log, lines: byLogin(users), chosen: map[string]choice{}}
	f, err := os.Open(own)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read passwords of reading logins: %w", err)
	}
	defer f.Close()
	scanner := bufio.NewScanner(f)
	for scanner.Scan() {
		if word := strings.Fields(scanner.Text()); len(word) == 3 {
			r.chosen[word[0]] = choice{word[1], word[2]}
		}
	}
	return r, scanner.Err()
}

func byLogin(users []config.User) map[string]config.User {
	m := map[string]config.User{}
	for _, u := range users {
		m[u.Login] = u
	}
	return m
}

// line gives a login's line of the users file, of members too.
func (r *readers) line(login string) config.User {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lines[login]
}

// find gives a reading login with the verifier that counts now.
func (r *readers) find(login string) (config.User, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	u, ok := r.lines[login]
	if c := r.chosen[login]; c.verifier != "" && c.instead == hashed(u.Verifier) {
		u.Verifier = c.verifier
	}
	return u, ok && u.Account == ""
}

func hashed(verifier string) string {
	h := sha256.Sum256([]byte(verifier))
	return hex.EncodeToString(h[:])
}

// list gives the reading logins as their lines say.
func (r *readers) list() map[string]config.User {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := maps.Clone(r.lines)
	maps.DeleteFunc(m, func(_ string, u config.User) bool { return u.Account != "" })
	return m
}

// reload reads the users file if it has changed. One that cannot be read leaves all as it is.
func (r *readers) reload() {
	if r.file == "" {
		return
	}
	text, err := os.ReadFile(r.file)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		text = []byte(err.Error()) // to be told once
	}
	if string(text) == r.text {
		return
	}
	r.text = string(text)
	var users []config.User
	if err == nil {
		users, err = config.ReadUsers(strings.NewReader(r.text))
	}
	if err != nil {
		r.log.Error("the users file cannot be read; logins stay as they were", "error", err)
		return
	}
	r.lines = byLogin(users)
}

// choose keeps the passwords that readers have chosen themselves.
func (r *readers) choose(verifiers map[string]string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := maps.Clone(r.chosen)
	for login, v := range verifiers {
		next[login] = choice{hashed(r.lines[login].Verifier), v}
	}
	var text strings.Builder
	for _, login := range slices.Sorted(maps.Keys(next)) {
		if _, known := r.lines[login]; known {
			fmt.Fprintln(&text, login, next[login].instead, next[login].verifier)
		}
	}
	// The write must be durable, or old passwords would be valid again after a power failure.
	if err := durable.WriteFile(r.own, []byte(text.String()), 0o600); err != nil {
		return fmt.Errorf("keep a password: %w", err)
	}
	r.chosen = next
	return nil
}

// kept says whether the file of chosen passwords is there.
func (r *readers) kept() bool {
	_, err := os.Stat(r.own)
	return err == nil
}
