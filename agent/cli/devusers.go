package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"foreshadow/agent/config"
	"foreshadow/cluster/state"
	"foreshadow/pgwire/auth"
)

// devLogins holds the three dev logins and their plaintext passwords.
type devLogins struct {
	list      []config.User
	passwords map[string]string
}

// devUsers creates the logins, reusing the passwords of an earlier run.
func devUsers(dir, role string) (devLogins, error) {
	d := devLogins{passwords: map[string]string{}}
	text, err := os.ReadFile(filepath.Join(dir, "pgpass"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return d, fmt.Errorf("read pgpass: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		if field := strings.Split(strings.TrimRight(line, "\r\n"), ":"); len(field) == 5 {
			d.passwords[field[3]] = field[4]
		}
	}
	for _, u := range []state.Member{
		{Login: "alice", Account: "data_owner", Person: "Alice", Role: "alice"},
		{Login: "bob", Account: "platform_owner", Person: "Bob", Role: "bob"},
		{Login: "analyst", Person: "Analyst", Role: role},
	} {
		if d.passwords[u.Login] == "" {
			d.passwords[u.Login] = newPassword()
		}
		u.Verifier = auth.VerifierOfRandom(d.passwords[u.Login])
		d.list = append(d.list, config.User{Member: u})
	}
	return d, nil
}

func (d devLogins) writePgpass(name, port string) error {
	var text strings.Builder
	for _, u := range d.list {
		fmt.Fprintf(&text, "*:%s:*:%s:%s\n", port, u.Login, d.passwords[u.Login])
	}
	if err := os.WriteFile(name, []byte(text.String()), 0o600); err != nil {
		return fmt.Errorf("write pgpass: %w", err)
	}
	return nil
}
