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

// holders are the members who have, or have had, a role on the primary. Members who are nobody there read all rows of an
// instance, so nobody may become one of them by losing his role, as by giving it another name. A file keeps the list.
type holders struct {
	file    string
	hasRole func(string) (bool, error) // asks the mirror
	log     *slog.Logger

	mu     sync.Mutex
	logins map[string]bool
}

func openHolders(file string, hasRole func(string) (bool, error), log *slog.Logger) (*holders, error) {
	r := &holders{file: file, hasRole: hasRole, log: log, logins: map[string]bool{}}
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read which members have had a role: %w", err)
	}
	for login := range strings.Lines(string(text)) {
		r.logins[strings.TrimSuffix(login, "\n")] = true
	}
	return r, nil
}

// roleOf is the name of a member's role on the primary, if he has one.
func roleOf(m state.Member) string { return cmp.Or(m.Role, m.Login) }

// role is that as which a member reads. It may not exist any more.
func (r *holders) role(m state.Member) (string, error) {
	has, err := r.hasRole(roleOf(m))
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil || has || r.logins[m.Login] {
		return roleOf(m), err
	}
	return catalog.Approver, nil
}

// look adds those who have a role now.
func (r *holders) look(members []state.Member) {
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
		r.log.Error("cannot keep which members have a role on the primary", "error", err)
	}
	r.logins = next
}
