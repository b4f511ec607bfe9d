package sidecar

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"foreshadow/cluster/pace/pacetest"
)

// shellAgent returns the options for a script that gets the path of its settings file as $0.
func shellAgent(t *testing.T, script string, pressure float64) Options {
	file := filepath.Join(t.TempDir(), "settings")
	return Options{Command: []string{"/bin/sh", "-c", script, file}, SettingsFile: file,
		MemoryPressure: func() float64 { return pressure }, Log: slog.New(slog.DiscardHandler)}
}

func TestReasonForRestartIsReported(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]Options{
		"exit status 0":    shellAgent(t, "true", 0),
		"signal: killed":   shellAgent(t, "kill -9 $$", 0),
		"out of memory":    shellAgent(t, "exec sleep 600", 0.99),
		"file has changed": shellAgent(t, `echo new >"$0"; exec sleep 600`, 0.9),
		"no such file":     {Command: []string{filepath.Join(t.TempDir(), "missing")}},
	} {
		if got := o.runAgent(t.Context()); !strings.Contains(got.Error(), want) {
			t.Errorf("reason = %q, want %q", got, want)
		}
	}
}

func TestMemoryIsCheckedDuringReload(t *testing.T) {
	t.Parallel()
	o := shellAgent(t, `trap 'echo >"$0.stopping"' TERM; echo new >"$0"; while sleep 0.1; do :; done`, 0)
	o.MemoryPressure = func() float64 {
		if _, err := os.Stat(o.SettingsFile + ".stopping"); err != nil {
			return 0
		}
		return 1
	}

	if got, want := o.runAgent(t.Context()), "out of memory"; !strings.Contains(got.Error(), want) {
		t.Errorf("reason = %q, want %q", got, want)
	}
}

func TestSignalsAndCrashLoopAreSurvivedAndSlowShutdownIsKilled(t *testing.T) {
	t.Parallel()
	o := shellAgent(t, `kill -HUP $PPID; kill -QUIT $PPID
		trap '' TERM; echo $$ >>"$0.pids"; [ $(wc -l <"$0.pids") = 3 ] && exec sleep 600`, 0)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	readPIDs := func() []string {
		text, _ := os.ReadFile(o.SettingsFile + ".pids")
		return strings.Fields(string(text))
	}

	var supervisor sync.WaitGroup
	supervisor.Go(func() { Supervise(ctx, o) })
	pacetest.Eventually(t, "the third agent has started", func() bool { return len(readPIDs()) == 3 })
	cancel()
	supervisor.Wait()

	pids := readPIDs()
	if len(pids) != 3 {
		t.Fatalf("started %v, want three agents", pids)
	}
	if arguments, _ := os.ReadFile("/proc/" + pids[2] + "/cmdline"); len(arguments) > 0 {
		t.Errorf("%q is still running, want it killed", arguments)
	}
}
