package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"

	"foreshadow/agent"
	"foreshadow/agent/cli/sidecar"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/database/group"
	"foreshadow/cluster/textfile"
)

// agentGCPercent is the agent's GC percentage unless GOGC is set. The agent shares its host with a primary, and a few
// percent more CPU time saves a tenth of its memory.
const agentGCPercent = 50

type runCommand struct {
	Config          string `help:"Settings file (YAML)." placeholder:"FILE"`
	config.Settings `embed:""`
}

// Run runs the agent until SIGINT or SIGTERM.
func (c *runCommand) Run(ctx context.Context, t terminal.Streams, version Version) error {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(agentGCPercent)
	}
	defer sidecar.StartHeartbeat()()

	log := logger(c.Log, t.Err)
	agent.RevivePrimary(ctx, &c.Settings, log)
	if err := c.Check(); err != nil {
		return err
	}

	users, err := c.users()
	if err != nil {
		return err
	}
	notify := serviceManager()
	defer context.AfterFunc(ctx, func() { notify("STOPPING=1") })()

	options := agent.Options{Settings: &c.Settings, Users: users, Version: string(version), Log: log}
	for {
		if err := c.firstStart(ctx, t, log); err != nil {
			return err
		}
		if err := c.serve(ctx, options, notify); !errors.Is(err, group.ErrRoleChanged) {
			return err
		}
		log.Info("the agent starts again in its new role")
	}
}

func (c *runCommand) serve(ctx context.Context, options agent.Options, notify func(string)) error {
	log := options.Log
	a, err := agent.New(ctx, options)
	if err != nil && ctx.Err() != nil {
		log.Info("stopped during startup", "at", err)
		return nil
	}
	if err != nil {
		return err
	}
	log.Info("serving clients", "addr", a.Addr(), "database", a.Database())
	notify("READY=1")
	return a.Run(ctx)
}

func (c *runCommand) users() ([]config.User, error) {
	if c.Server.UsersFile == "" {
		return nil, nil
	}
	text, err := textfile.Read(c.Server.UsersFile)
	if err != nil {
		return nil, fmt.Errorf("open users file: %w", err)
	}
	return config.ReadUsers(bytes.NewReader(text))
}

// configuredDatabases returns the databases in the settings. With "all", it returns only that of the connection string.
func configuredDatabases(s config.Source) []string {
	if s.All() {
		return []string{s.Database()}
	}
	return s.Names()
}

// firstStart rejects a primary that cannot be captured, before any data is stored. It does nothing on later starts,
// which must not depend on the primary. An unreachable primary causes only a warning.
func (c *runCommand) firstStart(ctx context.Context, t terminal.Streams, log *slog.Logger) error {
	if database.HasHistory(&c.Settings) || database.Observer(&c.Settings) {
		return nil
	}
	if dsn, err := database.SourceDSN(c.Source); err == nil && len(c.Cluster.Peers) > 0 { // the others need this agent
		if s, _, _, _ := group.Read(ctx, dsn); s.Role == group.Standby {
			log.Warn("source.dsn names a standby, which cannot be captured; list all servers in it, and set source.group")
			return nil
		}
	}

	names := configuredDatabases(c.Source)
	refused := 0 // one refused database must not block the others
	for _, name := range names {
		o, err := database.CaptureOptions(&c.Settings, name)
		if err != nil {
			return err
		}
		var findings bytes.Buffer
		err = preflight(ctx, o, &findings)
		if len(names) > 1 && findings.Len() > 0 {
			fmt.Fprintf(t.Err, "database %s:\n", name)
		}
		_, _ = findings.WriteTo(t.Err)
		if errors.Is(err, terminal.Failure(1)) {
			refused++
		} else if err != nil {
			log.Warn("could not check the primary", "database", name, "error", err)
		}
	}

	if refused == len(names) {
		return terminal.Failure(1)
	}
	return nil
}

// serviceManager returns a function that reports the service state to systemd (Type=notify), or does nothing without
// systemd. It unsets NOTIFY_SOCKET, or the PostgreSQL child processes would report there too.
func serviceManager() func(state string) {
	name := os.Getenv("NOTIFY_SOCKET")
	_ = os.Unsetenv("NOTIFY_SOCKET") // fails only for malformed names
	return func(state string) {
		if name == "" {
			return
		}
		conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: name, Net: "unixgram"})
		if err != nil {
			return // systemd detects an exit without notification
		}
		_, _ = conn.Write([]byte(state))
		_ = conn.Close()
	}
}
