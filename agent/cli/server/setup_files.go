package server

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"foreshadow/agent/config"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/textfile"
	"foreshadow/deploy"
)

// files holds the planned changes to the agent's files on this host.
type files struct {
	config   string // path of the settings file
	text     string // its contents; empty if unchanged from the packaged example
	settings *config.Settings
	account  *syscall.Credential // OS user of the agent; nil for the current user
	changes  []fileChange
	logins   []string // new logins with their generated passwords
}

// fileChange is a file to write or, if text is empty, a directory to create.
type fileChange struct{ name, text, shown string }

// serviceAccount is the OS user that the packages create.
const serviceAccount = "foreshadow"

// readFiles reads the settings. Files written by root will be owned by account, if it exists.
func readFiles(name, account string) (f files, err error) {
	f.config = name
	text, err := textfile.Read(name)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return f, fmt.Errorf("read settings file: %w", err)
	}
	if string(text) != deploy.Example {
		f.text = string(text)
	}
	f.account = accountOf(account)
	return f, f.parse()
}

// accountOf looks up an OS user. It returns nil if the user does not exist or the process is not root.
func accountOf(name string) *syscall.Credential {
	known, err := user.Lookup(name)
	if err != nil || os.Geteuid() != 0 {
		return nil
	}
	uid, _ := strconv.ParseUint(known.Uid, 10, 32)
	gid, _ := strconv.ParseUint(known.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

// parse parses the settings, which may still be incomplete.
func (f *files) parse() error {
	resolver, err := config.File(strings.NewReader(f.text))
	if err != nil {
		return err
	}
	if f.settings, err = config.Read(resolver); f.settings == nil {
		return err
	}
	return nil
}

// beside returns a path in the directory of the settings file.
func (f *files) beside(name string) string { return filepath.Join(filepath.Dir(f.config), name) }

// put plans to write a file, unless it already has this text.
func (f *files) put(name, text, shown string) {
	if present, err := os.ReadFile(name); err != nil || string(present) != text {
		f.changes = append(f.changes, fileChange{name, text, shown})
	}
}

// set plans changes to the settings, given as key-value pairs.
func (f *files) set(pairs [][2]string) (err error) {
	text := cmp.Or(f.text, "# Settings of the agent. `foreshadow run --help` explains every key.\n")
	var shown []string
	for _, p := range pairs {
		if text, err = config.Change(text, p[0], p[1]); err != nil {
			return err
		}
		shown = append(shown, p[0]+" = "+p[1])
	}
	if len(pairs) > 0 {
		f.put(f.config, text, "settings "+f.config+": "+strings.Join(shown, ", "))
		f.text = text
	}
	return f.parse()
}

// write applies all changes. Each file is replaced atomically. The settings file refers to the others, so it is written
// last.
func (f *files) write(out io.Writer) error {
	for _, c := range f.changes {
		if err := f.makeDir(filepath.Dir(c.name)); err != nil {
			return err
		}
		var err error
		if c.text == "" {
			err = f.makeDir(c.name)
		} else {
			err = f.replace(c.name, c.text)
		}
		if err != nil {
			return err
		}
	}
	if len(f.logins) > 0 {
		fmt.Fprintln(out, "New logins, in PGPASSFILE format. Their passwords are shown only now:")
		fmt.Fprintln(out, strings.Join(f.logins, "\n"))
	}
	return nil
}

// makeDir creates a directory owned by the agent, if it is missing. Mode 0711 prevents listing but lets PostgreSQL's
// OS user reach data below it.
func (f *files) makeDir(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if err := os.MkdirAll(dir, 0o711); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	return f.own(dir)
}

func (f *files) own(name string) error {
	if f.account == nil {
		return nil
	}
	return os.Chown(name, int(f.account.Uid), int(f.account.Gid))
}

// replace writes a file atomically and keeps its owner and mode. A new file is readable only by the agent.
func (f *files) replace(name, text string) error {
	err := durable.Replace(name, 0o600, func(tmp *os.File) error {
		_, err := tmp.WriteString(text)
		old, missing := os.Stat(name)
		if missing != nil {
			return errors.Join(err, f.own(tmp.Name()))
		}
		owner := old.Sys().(*syscall.Stat_t)
		return errors.Join(err, tmp.Chown(int(owner.Uid), int(owner.Gid)), tmp.Chmod(old.Mode().Perm()))
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
