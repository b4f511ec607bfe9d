package cli

import (
	"context"
	"fmt"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/shadow"
	"foreshadow/sql/history"
)

type rebuildCommand struct {
	Config          string `help:"Settings file (YAML)." placeholder:"FILE"`
	config.Settings `embed:""`
}

// Run rebuilds the shadow's DuckDB file from its checkpoint and segments. The agent must be stopped.
func (c *rebuildCommand) Run(ctx context.Context, t terminal) error {
	c.Server.DataDir = agentDir(c.Server.DataDir)
	if err := actAsOwner(c.Server.DataDir); err != nil {
		return err
	}
	return database.Rebuild(ctx, &c.Settings, logger(c.Log, t.err), func(p shadow.Progress) {
		fmt.Fprintf(t.out, "%s: %d of %d MB (%d %%)\n", p.Step, p.Done>>20, p.Total>>20, p.Percent())
	}, func(database string, at history.LSN) {
		if database != "" {
			database += ": "
		}
		fmt.Fprintf(t.out, "%srebuilt up to %s; the agent resumes from there\n", database, at)
	})
}
