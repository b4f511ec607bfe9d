package postgres

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// settingsFile is included by postgresql.conf, so that manual changes to postgresql.conf survive.
const settingsFile = "foreshadow.conf"

var settingName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_$]*(\.[A-Za-z_][A-Za-z0-9_$]*)*$`)

func (s *Server) writeSettings() error {
	all := map[string]string{
		"unix_socket_directories": s.opts.SocketDir,
		"port":                    strconv.Itoa(s.Port()),
		"listen_addresses":        "127.0.0.1",
		"logging_collector":       "off",
		"log_destination":         "stderr",
		"lc_messages":             "C", // drills read the log
	}
	maps.Copy(all, s.opts.Settings)
	if s.opts.Port == 0 {
		all["listen_addresses"] = ""
	}

	text, err := FormatSettings(all)
	if err != nil {
		return err
	}
	if err := s.writeFile(settingsFile, "# Written at each start. Changes here are lost.\n"+text); err != nil {
		return err
	}
	if err := s.writeFile("pg_hba.conf", strings.TrimRight(s.opts.HBA, "\n")+"\n"); err != nil {
		return err
	}
	return s.includeSettings()
}

var quoted = strings.NewReplacer(`'`, `''`, `\`, `\\`, "\n", `\n`, "\r", `\r`)

// FormatSettings formats settings as a PostgreSQL configuration file, sorted by name.
func FormatSettings(settings map[string]string) (string, error) {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if !settingName.MatchString(name) || strings.Contains(settings[name], "\x00") {
			return "", fmt.Errorf("invalid name or value of setting %q", name)
		}
		fmt.Fprintf(&b, "%s = '%s'\n", name, quoted.Replace(settings[name]))
	}
	return b.String(), nil
}

// Reload applies new settings to a running server, except for those that need a restart.
func (s *Server) Reload(settings map[string]string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opts.Settings = settings
	if err := s.writeSettings(); err != nil {
		return fmt.Errorf("write settings: %w", err)
	}
	if s.proc == nil {
		return nil
	}
	return s.proc.cmd.Process.Signal(syscall.SIGHUP)
}

func (s *Server) includeSettings() error {
	path := filepath.Join(s.opts.Dir, "postgresql.conf")
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	line := "include = '" + settingsFile + "'"
	if strings.Contains(string(b), line) {
		return nil
	}
	return s.writeFile("postgresql.conf", string(b)+"\n"+line+"\n")
}

func (s *Server) writeFile(name, content string) error {
	path := filepath.Join(s.opts.Dir, name)
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() {
		if old, err := os.ReadFile(path); err == nil && string(old) == content { // a restart must succeed on a full disk
			return nil
		}
	}
	return s.account.writeFile(path, []byte(content))
}
