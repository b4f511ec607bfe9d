package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"foreshadow/agent"
	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
	"foreshadow/pgwire/auth"
)

// devPolicyInterval lets a policy fire within half a minute rather than three days.
const devPolicyInterval = 10 * time.Second

type devCommand struct {
	Dump     string     `help:"Dump to restore into the temporary primary, or connection string of a server to dump." placeholder:"FILE|DSN" xor:"primary"`
	Source   string     `help:"Primary to run beside. By default a temporary one is started." placeholder:"DSN" xor:"primary"`
	Instance string     `help:"Predictive instance to build under both approvers' logins. With --dump, the default is trial." placeholder:"NAME"`
	DataDir  string     `help:"Directory for all data. By default a temporary one is used and removed on exit." placeholder:"DIR"`
	Listen   string     `help:"Address for clients." default:"127.0.0.1:6543" placeholder:"HOST:PORT"`
	Database string     `help:"Database name on the temporary primary." default:"shop"`
	Init     []string   `help:"SQL files to load into the temporary primary." placeholder:"FILE" type:"existingfile" sep:","`
	History  string     `help:"CSV file of load history (series,at,value) to import." placeholder:"FILE" type:"existingfile"`
	Exclude  []string   `help:"Schemas, tables and columns whose values are never stored; see source.exclude." placeholder:"NAME"`
	Log      config.Log `embed:"" prefix:"log-"`
}

func (devCommand) Help() string { return help.Text("dev") }

// AfterApply is called by kong after parsing. It sets the defaults that depend on other flags.
func (c *devCommand) AfterApply(parsed *kong.Context) error {
	if c.Dump != "" {
		c.Instance = cmp.Or(c.Instance, "trial")
	}
	isLogLevel := func(element *kong.Path) bool { return element.Flag != nil && element.Flag.Name == "log-level" }
	if c.Instance != "" && !slices.ContainsFunc(parsed.Path, isLogLevel) && os.Getenv("FORESHADOW_LOG_LEVEL") == "" {
		c.Log.Level = "warn"
	}
	return nil
}

// Run runs an agent until it is interrupted.
func (c devCommand) Run(ctx context.Context, t terminal.Streams, version Version) (err error) {
	log := logger(c.Log, t.Err)
	if c.Dump != "" { // a busy port should not be reported only after a long restore
		if _, err := freeAddress(c.Listen); err != nil {
			return fmt.Errorf("%w; give another address with --listen", err)
		}
	}
	dir, remove, err := c.directory()
	if err != nil {
		return err
	}
	defer func() { remove() }()

	source := c.Source
	if source == "" {
		p, err := c.startPrimary(ctx, dir, t.Out, log)
		if err != nil && ctx.Err() != nil {
			return errors.New("interrupted before the temporary primary was ready")
		}
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, p.stop(context.WithoutCancel(ctx))) }()
		source = p.server.DSN("foreshadow", p.database)
	}

	settings, err := c.settings(source, dir)
	if err != nil {
		return err
	}

	options, err := database.CaptureOptions(settings, settings.Source.Database())
	if err != nil {
		return err
	}
	if err := preflight(ctx, options, t.Err); err != nil {
		return err
	}
	if c.Source != "" {
		if err := durable.WriteFile(filepath.Join(dir, slotFile), []byte(settings.Source.Slot+"\n"), 0o600); err != nil {
			return err
		}
	}

	role, err := readingRole(ctx, source)
	if err != nil {
		return err
	}
	users, passwords, err := devUsers(dir, role)
	if err != nil {
		return err
	}

	a, err := agent.New(ctx, agent.Options{Settings: settings, Users: users, History: c.History, Look: devPolicyInterval,
		Version: string(version), Log: log, IsRestored: c.Dump != ""})
	if err != nil {
		return err
	}
	err = c.serve(ctx, t, a, passwords, dir, log)
	if c.Source == "" { // successors normally outlive the agent, but not a temporary primary
		return errors.Join(err, a.RemoveSuccessors(context.WithoutCancel(ctx)))
	}

	if c.DataDir == "" {
		leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		if left := a.DropSlots(leaving); left != nil {
			remove = func() {}
			fmt.Fprintf(t.Err, "kept %s, as the primary may still need it: %v\nTo continue, run: foreshadow dev --source ... --data-dir %s\n",
				dir, left, dir)
		}
	}
	return err
}

// serve writes the password file, prints the connection details, runs the agent, and builds the first instance.
func (c devCommand) serve(ctx context.Context, t terminal.Streams, a *agent.Agent, passwords map[string]string,
	dir string, log *slog.Logger) error {
	pgpass := filepath.Join(dir, "pgpass")
	host, port, err := net.SplitHostPort(a.Addr())
	if err != nil {
		return errors.Join(err, a.Close())
	}

	var text []byte
	for _, login := range []string{"alice", "bob", "analyst"} {
		text = fmt.Appendf(text, "*:%s:*:%s:%s\n", port, login, passwords[login])
	}
	if err := os.WriteFile(pgpass, text, 0o600); err != nil {
		return errors.Join(err, a.Close())
	}

	fmt.Fprintf(t.Out, "passwords in %s\n", pgpass)
	for _, login := range []string{"analyst", "alice", "bob"} {
		fmt.Fprintf(t.Out, "connect  %s\n", psqlCommand(host, port, a.Database(), login))
	}
	fmt.Fprintf(t.Out, "console  %s\n", a.Console())

	var showing sync.WaitGroup
	running, stop := context.WithCancel(ctx)
	showing.Go(func() {
		if !awaitReady(running, a, t.Out) || c.Instance == "" {
			return
		}
		address := fmt.Sprintf("host=%s port=%s dbname=%s sslmode=require", reachable(host), port,
			conninfo.Quote(a.Database()))
		first := trial{instance: c.Instance, address: address, dir: dir, passwords: passwords,
			lacksTraffic: c.Dump != "", out: t.Out}
		if err := first.run(running); running.Err() == nil { // the agent is useful without the instance
			terminal.PrintError(err, t.Err)
		}
	})
	err = a.Run(ctx)
	stop()
	showing.Wait()
	log.Info("stopped")
	return err
}

// devAgent is the agent's data directory, relative to the dev directory.
const devAgent = "agent"

// directory returns the absolute dev directory, and a function that removes it if it is temporary.
func (c devCommand) directory() (dir string, remove func(), err error) {
	if c.DataDir == "" {
		dir, err = os.MkdirTemp("", "foreshadow-")
		if err != nil {
			return "", nil, err
		}
		return dir, func() { os.RemoveAll(dir) }, os.Chmod(dir, 0o755)
	}
	dir, err = filepath.Abs(c.DataDir)
	if err != nil {
		return "", nil, err
	}
	return dir, func() {}, os.MkdirAll(dir, 0o755)
}

func (c devCommand) settings(source, dir string) (*config.Settings, error) {
	s, err := config.Default()
	if err != nil {
		return nil, err
	}
	s.Source.DSN, s.Source.Exclude, s.Log = source, c.Exclude, c.Log
	s.Server.Listen, s.Server.AdminListen, s.Server.ConsoleListen = c.Listen, "127.0.0.1:0", "127.0.0.1:0"
	s.Server.DataDir = filepath.Join(dir, devAgent)
	s.Cluster.Listen = "127.0.0.1:0"
	if c.Source != "" {
		if s.Source.Slot, err = ownSlot(dir, s.Source.Slot); err != nil {
			return nil, err
		}
	}
	if s.Successor.Listen, err = freeAddress("127.0.0.1:0"); err != nil {
		return nil, err
	}
	s.Forecast.SampleInterval, s.Forecast.Interval = 5*time.Second, time.Minute
	return s, nil
}

// slotFile stores the replication slot name in the dev directory.
const slotFile = "slot"

// ownSlot returns the slot name for a dev directory. A new directory gets a unique name, because the default slot may
// belong to an agent that is currently stopped.
func ownSlot(dir, usual string) (string, error) {
	name, err := os.ReadFile(filepath.Join(dir, slotFile))
	switch {
	case err == nil:
		return strings.TrimSpace(string(name)), nil
	case !errors.Is(err, os.ErrNotExist):
		return "", err
	case database.DataDirUsed(filepath.Join(dir, devAgent)):
		return usual, nil
	}
	return usual + "_dev_" + strings.ToLower(rand.Text()[:8]), nil
}

// freeAddress checks an address that is bound only later, as by a successor. For port 0, it chooses a free port.
func freeAddress(address string) (string, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// readingRole returns the role for the analyst login: analyst if that role exists, otherwise the source's user.
func readingRole(ctx context.Context, source string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := conninfo.Connect(ctx, source, nil)
	if err != nil {
		return "", fmt.Errorf("connect to the primary: %w", err)
	}
	defer func() { _ = conn.Close(ctx) }()
	role := ""
	err = conn.QueryRow(ctx, "SELECT coalesce((SELECT rolname FROM pg_roles WHERE rolname = 'analyst'), current_user)").Scan(&role)
	return role, err
}

// newPassword returns a password with 130 random bits.
func newPassword() string { return rand.Text() }

// devUsers creates the three logins, and returns them with their passwords. It reuses the passwords of an earlier run.
func devUsers(dir, role string) (users []config.User, passwords map[string]string, err error) {
	text, err := os.ReadFile(filepath.Join(dir, "pgpass"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, nil, fmt.Errorf("read pgpass: %w", err)
	}
	passwords = map[string]string{}
	for line := range strings.Lines(string(text)) {
		if field := strings.Split(trimLine(line), ":"); len(field) == 5 {
			passwords[field[3]] = field[4]
		}
	}
	for _, u := range []state.Member{
		{Login: "alice", Account: "data_owner", Person: "Alice", Role: "alice"},
		{Login: "bob", Account: "platform_owner", Person: "Bob", Role: "bob"},
		{Login: "analyst", Person: "Analyst", Role: role},
	} {
		passwords[u.Login] = cmp.Or(passwords[u.Login], newPassword())
		u.Verifier = auth.VerifierOfRandom(passwords[u.Login])
		users = append(users, config.User{Member: u})
	}
	return users, passwords, nil
}
