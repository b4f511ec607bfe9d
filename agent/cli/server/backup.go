package server

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/cluster"
)

type backupCommand struct {
	Directory       string `arg:"" help:"New or empty directory for the backup."`
	Rebuild         bool   `help:"Also test the backup by rebuilding a database file from it." default:"true" negatable:""`
	Config          string `help:"Settings file (YAML)." placeholder:"FILE"`
	config.Settings `embed:""`
}

func (backupCommand) Help() string { return help.Text("backup") }

// Run writes and verifies a backup of the data directory. The agent may be running.
func (c *backupCommand) Run(ctx context.Context, t terminal.Streams) error {
	c.Server.DataDir = agentDir(c.Server.DataDir)
	if err := actAsOwner(c.Server.DataDir); err != nil {
		return err
	}

	b := database.Backup{Settings: &c.Settings, Dir: c.Directory, Rebuild: c.Rebuild, Log: logger(c.Log, t.Err),
		Progress: func(format string, args ...any) { fmt.Fprintf(t.Out, format+"\n", args...) }}
	b.Check = func() error {
		r, err := cluster.Recover(filepath.Join(b.Dir, "cluster"), time.Now(), false)
		if err != nil && r.Agent == "" { // a log without any decision is valid
			return fmt.Errorf("replay the copied decisions: %w", err)
		}
		b.Progress("copied the keys and decisions, with %d audit entries", r.Entries)
		return nil
	}
	if err := b.Write(ctx); err != nil {
		return err
	}

	b.Progress("The backup in %s is complete. To restore it, copy it to an empty data-dir and start the agent.", b.Dir)
	b.Progress("To test it beside this agent, start the copy with --source-paused.")
	b.Progress("Not included: instances, successors, offloaded history, and files outside data-dir such as the users file.")
	return nil
}
