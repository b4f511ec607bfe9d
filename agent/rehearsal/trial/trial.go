// Package trial tests without a running agent. A direct trial tests on the rows of a dump, a backup or a clone. The other kind runs
// a dedicated agent with generated settings and logins, beside a temporary primary or an existing one, and builds its first
// instance. Each removes its data and its replication slot when it ends.
package trial

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/orchestrator/inputs"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent"
	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/postgres/machine"
	"foreshadow/agent/predict/production"
	"foreshadow/agent/shadow/capture"
	"foreshadow/cluster/durable"
	"foreshadow/sql/sqlerr"
)

// policyInterval lets a policy fire within half a minute rather than three days.
const policyInterval = 10 * time.Second

// Options describe a trial.
type Options struct {
	Source   string   // connection string of the primary; empty for a temporary one
	Dump     string   // file, directory or server to restore into the temporary primary
	Backup   string   // data directory or base backup; only for a direct trial, instead of Dump
	Clone    string   // connection string of a disposable server; like Backup
	Database string   // its name there; it also chooses one from the output of pg_dumpall
	Init     []string // SQL files to run there
	Isolate  bool     // refuse Dump and Init if the temporary primary could reach other servers
	LoadFrom []string // servers or files with the statements of production

	TestsFiles   bool // the test runs migration files, without a check of the application
	TestsCommand bool // the same for a tool's command
	TestsTwice   bool // a second test may follow, whose rows are compared with those of the first
	avoidsCopy   bool // lets tests treat any database as a large one

	Instance string   // name of the first instance
	DataDir  string   // empty for a temporary directory
	Listen   string   // address for clients
	History  string   // CSV file of load history
	Exclude  []string // as source.exclude
	Version  string   // of the program
	Log      config.Log

	Logger   *slog.Logger
	Out, Err io.Writer // for progress, and for warnings

	// Preflight prints the problems of a primary, and fails if it cannot be captured.
	Preflight func(context.Context, capture.Options, io.Writer) error
	// Dial connects to the agent as a client.
	Dial func(ctx context.Context, dsn string) (*pgx.Conn, error)
	// BeforeForcedExit registers a function that must run if the program ends without waiting for the trial.
	BeforeForcedExit func(ctx context.Context, cleanup func())
}

type trial struct {
	Options
	load      production.Load                // from LoadFrom
	locks     func() []production.LockSample // of its primary; the first call ends their sampling
	slot      *devSlot                       // nil without Source
	addRemark func(string)                   // nil unless the trial ends after one test
}

func (c trial) endsAfterTest() bool { return c.addRemark != nil }

// remark says how the temporary primary differs from the dumped database: in the test's report, or else at once.
func (c trial) remark(indent, text string) {
	if c.endsAfterTest() {
		c.addRemark("restore: " + text)
	} else {
		fmt.Fprintln(c.Out, indent+text)
	}
}

// Serve starts the primary and the agent, and stops them when ctx ends or use returns. use must return when its context ends.
func Serve(ctx context.Context, o Options, use func(context.Context, Agent) error) (err error) {
	c := trial{Options: o}
	if c.Dump != "" { // a busy port should not be reported only after a long restore
		if _, err := freeAddress(c.Listen); err != nil {
			return fmt.Errorf("%w; give another address with --listen", err)
		}
	}
	if _, err := os.Stat(filepath.Join(c.DataDir, trialFile)); c.DataDir != "" && err == nil {
		return sqlerr.New(sqlerr.ObjectInUse, "%s belongs to foreshadow test --dump, which may replace it", c.DataDir).
			WithHint("Give another directory with --data-dir.")
	}
	if c.load, err = readLoad(ctx, c.LoadFrom, c.Out); err != nil {
		return err
	}
	return c.run(ctx, func(ctx context.Context, d *directory) error { return c.runAgent(ctx, d, use) })
}

// run watches the disk, and removes a temporary directory however the trial ends.
func (c *trial) run(ctx context.Context, runIn func(context.Context, *directory) error) (err error) {
	if _, err := config.Default(); err != nil { // a mistake in the environment should not be reported after a long restore
		return err
	}

	watching, stopWatching := context.WithCancel(ctx)
	c.locks = WatchLocks(watching, c.LoadFrom, c.load, c.Out)
	defer c.locks()
	defer stopWatching()

	d, err := c.openDirectory(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	if c.Dump != "" || c.Backup != "" {
		defer d.purgeAfterInterrupt(ctx)()
	}

	guard := diskGuard{dir: d.path, measure: machine.Disk}
	return guard.run(ctx, func(ctx context.Context) error { return runIn(ctx, d) })
}

func (c trial) runAgent(ctx context.Context, d *directory, use func(context.Context, Agent) error) (err error) {
	dir := d.path
	source := c.Source
	if source == "" {
		p, err := c.startPrimary(ctx, dir)
		if err != nil && ctx.Err() != nil {
			return errors.New("interrupted before the temporary primary was ready")
		}
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, p.stop(context.WithoutCancel(ctx))) }()
		if err := p.checkLoad(ctx, c.load); err != nil {
			return err
		}
		if !c.endsAfterTest() {
			fmt.Fprintf(c.Out, "primary host=%s port=%d user=postgres dbname=%s\n", p.server.SocketDir(), p.server.Port(), p.database)
		}
		source = p.server.DSN("foreshadow", p.database)
	} else {
		if c.slot, err = claimDevSlot(ctx, source, dir, c.Err); err != nil {
			return err
		}
		defer c.slot.release(ctx)
	}

	a, err := c.newAgent(ctx, source, dir)
	if err != nil {
		return err
	}
	err = a.runDuring(ctx, use)
	c.Logger.Info("stopped")
	if c.Source == "" { // successors normally outlive the agent, but not a temporary primary
		return errors.Join(err, a.RemoveSuccessors(context.WithoutCancel(ctx)))
	}

	if a.HasSuccessors() {
		err = errors.Join(err, d.keep())
		fmt.Fprintf(c.Err, successorNotice, dir, dir)
	}
	return err
}

// newAgent checks the primary, and creates an agent with its logins.
func (c trial) newAgent(ctx context.Context, source, dir string) (a Agent, err error) {
	settings, err := c.settings(source, dir)
	if err != nil {
		return a, err
	}
	if err := c.checkPrimary(ctx, settings); err != nil {
		return a, err
	}
	if c.Source != "" {
		if err := durable.WriteFile(filepath.Join(dir, slotFile), []byte(settings.Source.Slot+"\n"), 0o600); err != nil {
			return a, err
		}
	}

	users, passwords, err := createUsers(dir)
	if err != nil {
		return a, err
	}

	a = Agent{trial: c, dir: dir, passwords: passwords}
	options := agent.Options{Settings: settings, Users: users, History: c.History, Look: policyInterval,
		Version: c.Version, Log: c.Logger, IsRestored: c.Dump != "", Trial: inputs.Trial{Load: c.load, Locks: c.locks},
		KeepsMemo: c.endsAfterTest() && c.DataDir != ""}
	if options.Trial.Environment, err = environmentOf(c.load, filepath.Join(dir, primaryDir)); err != nil {
		return a, err
	}
	if c.endsAfterTest() { // a statement that still runs at the end belongs to an interrupted test
		options.DrainTimeout = time.Millisecond
	}
	if a.Agent, err = agent.New(ctx, options); err != nil {
		return a, err
	}
	if err := a.writePasswordFile(); err != nil {
		return a, errors.Join(err, a.Close())
	}
	return a, nil
}

// checkPrimary prints the findings of a restored dump only if they prevent the trial. Its warnings are about capturing changes,
// of which a dump has none.
func (c trial) checkPrimary(ctx context.Context, settings *config.Settings) error {
	options, err := database.CaptureOptions(settings, settings.Source.Database())
	if err != nil {
		return err
	}

	var problems bytes.Buffer
	err = c.Preflight(ctx, options, &problems)
	if err != nil || c.Dump == "" {
		_, _ = problems.WriteTo(c.Err)
	}
	return err
}

// These are relative to a trial's directory.
const (
	AgentDir   = "agent"
	primaryDir = "primary"
	localesDir = "locales"
	serversDir = "servers" // of a direct trial
	testsDir   = "tests"
)

func (c trial) settings(source, dir string) (*config.Settings, error) {
	s, err := config.Default()
	if err != nil {
		return nil, err
	}
	s.Source.DSN, s.Source.Exclude, s.Log = source, c.Exclude, c.Log
	s.Server.Listen, s.Server.AdminListen, s.Server.ConsoleListen = c.Listen, "127.0.0.1:0", "127.0.0.1:0"
	s.Server.DataDir = filepath.Join(dir, AgentDir)
	s.Successor.Dir = filepath.Join(s.Server.DataDir, "successors")
	s.Shadow.MinFree = freeToCapture
	s.Cluster.Listen = "127.0.0.1:0"
	s.Instances.Masking = "rules" // its user has all logins, and can read the source
	if c.Source != "" {
		s.Source.Slot, s.Source.Publication = c.slot.name, c.slot.publication
	}
	if s.Successor.Listen, err = freeAddress("127.0.0.1:0"); err != nil {
		return nil, err
	}
	s.Forecast.SampleInterval, s.Forecast.Interval = 5*time.Second, time.Minute
	return s, nil
}

// freeAddress checks an address that is bound only later, as by a successor. For port 0, it chooses a free port.
func freeAddress(address string) (string, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}
