package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/conninfo"
)

// TestPasswordCommand holds that connections take what the command printed last, that one which fails changes nothing,
// and that the settings show neither.
func TestPasswordCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	token := filepath.Join(dir, "token")
	s, err := config.Default()
	if err != nil {
		t.Fatal(err)
	}
	s.Source.DSN, s.Server.DataDir = "host=db1 dbname=shop", filepath.Join(dir, "data")
	s.Source.PasswordCommand = "cat '" + token + "'"
	a := &Agent{settings: s, log: slog.New(slog.DiscardHandler)}
	if err := a.openPassword(); err == nil || !strings.Contains(err.Error(), "No such file") {
		t.Errorf("a command that fails: %v", err)
	}
	dsn := ""
	for _, password := range []string{"first", "second"} {
		if err := os.WriteFile(token, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if dsn == "" {
			err = a.openPassword()
		} else {
			err = a.renewPassword(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		if dsn == "" {
			if dsn, err = SourceDSN(s.Source); err != nil {
				t.Fatal(err)
			}
		}
		if c, err := conninfo.Parse(dsn); err != nil || c.Password != password {
			t.Errorf("%s: the password is not %s", dsn, password)
		}
	}
	if err := os.Remove(token); err != nil {
		t.Fatal(err)
	}
	if err := a.renewPassword(t.Context()); err == nil {
		t.Error("no error from a command that fails")
	}
	if err := a.openPassword(); err != nil {
		t.Errorf("the next start, with the last password: %v", err)
	}
	if c, err := conninfo.Parse(dsn); err != nil || c.Password != "second" {
		t.Error("the last password is gone")
	}
	for _, row := range settingList(s) {
		if strings.Contains(row[1].(string), token) {
			t.Errorf("%v is shown", row)
		}
	}
}
