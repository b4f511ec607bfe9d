// Package sidecar keeps the agent's container running in PostgreSQL's pod. Kubernetes removes a pod from its
// Services while any container is down, and replaces a pod only after all containers have stopped. The supervisor must
// therefore never exit by itself, never interpret the agent's settings, and stop quickly. It signals no process but
// the agent, because some operators share one process namespace among a pod's containers.
package sidecar

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"foreshadow/cluster/pace"
)

const (
	checkInterval = 100 * time.Millisecond
	stopTimeout   = time.Second // PostgreSQL's restart waits for this, and the agent recovers from being killed
	reloadTimeout = 2 * time.Minute
	firstPause    = 250 * time.Millisecond
	longestPause  = 5 * time.Second
	stableAfter   = 10 * time.Second // an agent that ran this long is not in a crash loop

	// maxMemoryPressure anticipates the kernel, which with cgroup v2 kills all processes of a container together.
	maxMemoryPressure = 0.93
)

// Options configures Supervise. Only SettingsFile is optional.
type Options struct {
	Command        []string       // the agent's path and arguments
	SettingsFile   string         // a change of its content restarts the agent
	MemoryPressure func() float64 // see machine.MemoryPressure
	Log            *slog.Logger
}

// Supervise restarts the agent until ctx ends. It discards SIGHUP and SIGQUIT, which would end the container.
func Supervise(ctx context.Context, o Options) {
	discarded := make(chan os.Signal, 1) // the agent would inherit the effect of signal.Ignore
	signal.Notify(discarded, syscall.SIGHUP, syscall.SIGQUIT)
	defer signal.Stop(discarded)

	for failures := 1; ctx.Err() == nil; failures++ {
		started := time.Now()
		reason := o.runAgent(ctx)
		if ctx.Err() != nil {
			return
		}

		if time.Since(started) > stableAfter {
			failures = 1
		}
		pause := pace.Backoff{First: firstPause, Max: longestPause}.Pause(failures)
		o.Log.Warn("the agent has stopped and will be restarted", "reason", reason, "pause", pause.String())
		pace.Sleep(ctx, pause)
	}
}

// runAgent runs the agent once, and returns the reason why it stopped.
func (o *Options) runAgent(ctx context.Context) error {
	settings, _ := os.ReadFile(o.SettingsFile) // the agent reports an unreadable file
	agent, err := start(o.Command)
	if err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	defer agent.close()

	var reloadStarted time.Time
	for range pace.Ticks(ctx, checkInterval) {
		current, _ := os.ReadFile(o.SettingsFile)
		reloading := !reloadStarted.IsZero()
		switch {
		case reloading && (agent.reap() || time.Since(reloadStarted) > reloadTimeout):
			return errors.New("the settings file has changed")
		case !reloading && agent.reap():
			return agent.exit
		case agent.isHung():
			return errors.New("the agent does not respond")
		case o.MemoryPressure() > maxMemoryPressure:
			return errors.New("the container is almost out of memory")
		case !reloading && !bytes.Equal(current, settings):
			reloadStarted = time.Now()
			agent.stop(ctx, syscall.SIGTERM, checkInterval) // the other checks continue during a slow shutdown
		}
	}

	agent.stop(context.WithoutCancel(ctx), syscall.SIGTERM, stopTimeout)
	return ctx.Err()
}
