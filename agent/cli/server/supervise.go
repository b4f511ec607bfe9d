package server

import (
	"context"
	"log/slog"
	"os"

	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/sidecar"
	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/config"
	"foreshadow/agent/postgres/machine"
)

type superviseCommand struct {
	Flags []string `arg:"" optional:"" help:"Flags of foreshadow run."`
}

// Help returns the long description.
func (*superviseCommand) Help() string { return help.Text("supervise") }

// Run keeps the agent running until SIGINT or SIGTERM.
func (c *superviseCommand) Run(ctx context.Context, t terminal.Streams) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}

	sidecar.Supervise(ctx, sidecar.Options{
		Command:        append([]string{program, "run"}, c.Flags...),
		SettingsFile:   config.FileNames(c.Flags)[0],
		MemoryPressure: func() float64 { return machine.MemoryPressure("/") },
		Log:            slog.New(slog.NewJSONHandler(t.Err, nil)),
	})
	return nil
}
