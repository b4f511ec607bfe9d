package server

import (
	"context"
	"log/slog"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/orchestrator/host/kubernetes"
)

type hostCommand struct {
	Dir          string `arg:"" type:"path" help:"Directory for the servers."`
	SecretDir    string `arg:"" help:"Directory with server.crt, server.key and agent.crt."`
	IP           string `arg:"" help:"Address on whose port 5432 the agent connects."`
	ClockLibrary string `help:"Library of datefudge, if none is installed." placeholder:"FILE"`
}

func (c *hostCommand) Run(ctx context.Context, t terminal.Streams) error {
	return kubernetes.ServeHost(ctx, kubernetes.HostOptions{Dir: c.Dir, SecretDir: c.SecretDir, IP: c.IP,
		ClockLibrary: c.ClockLibrary, Log: slog.New(slog.NewTextHandler(t.Err, nil))})
}
