package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
	"foreshadow/sql/catalog"
)

// roleHolders records in a file which members have, or once had, a role on the primary. Members without a role can read all
// rows of an instance, so a member must not gain that access by dropping or renaming their role.
type roleHolders struct {
	file    string
	hasRole func(string) (bool, error)
	log     *slog.Logger

	mu     sync.Mutex
	logins map[string]bool
}

func openRoleHolders(file string, hasRole func(string) (bool, error), log *slog.Logger) (*roleHolders, error) {
	r := &roleHolders{file: file, hasRole: hasRole, log: log, logins: map[string]bool{}}
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read which members have had a role: %w", err)
	}
	for login := range strings.Lines(string(text)) {
		r.logins[strings.TrimSuffix(login, "\n")] = true
	}
	return r, nil
}

// roleOf returns the name that a member's role on the primary would have.
func roleOf(m state.Member) string { return cmp.Or(m.Role, m.Login) }

// role returns the role that a member reads as. The role may no longer exist.
func (r *roleHolders) role(m state.Member) (string, error) {
	has, err := r.hasRole(roleOf(m))
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil || has || r.logins[m.Login] {
		return roleOf(m), err
	}
	return catalog.Approver, nil
}

// record records the members who currently have a role.
func (r *roleHolders) record(members []state.Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := maps.Clone(r.logins)
	for _, m := range members {
		if has, _ := r.hasRole(roleOf(m)); has && m.Account != "" {
			next[m.Login] = true
		}
	}
	if len(next) == len(r.logins) {
		return
	}
	text := strings.Join(slices.Sorted(maps.Keys(next)), "\n") + "\n"
	if err := durable.WriteFile(r.file, []byte(text), 0o600); err != nil {
		r.log.Error("could not record which members have a role on the primary", "error", err)
	}
	r.logins = next
}
