package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"foreshadow/agent/config"
	"foreshadow/agent/predict/rates"
)

type calibrateCommand struct {
	Config          string `help:"Settings file (YAML)." placeholder:"FILE"`
	config.Settings `embed:""`
}

// Run benchmarks this host with a private server in the data directory. A running agent uses the rates immediately.
func (c *calibrateCommand) Run(ctx context.Context, t terminal) error {
	dir := agentDir(c.Server.DataDir)
	if err := actAsOwner(dir); err != nil {
		return err
	}
	r, err := rates.Measure(ctx, rates.Options{Dir: filepath.Join(dir, "calibrate"), BinDir: c.Server.PGBin, OSUser: c.Server.OSUser},
		func(name string, perSecond float64) { fmt.Fprintf(t.out, "%-28s %8.3g /s\n", name, perSecond) })
	if err != nil {
		return err
	}
	if err := rates.Write(dir, r); err != nil {
		return err
	}
	fmt.Fprintf(t.out, "saved the rates in %s for the agent\n", dir)
	return nil
}
