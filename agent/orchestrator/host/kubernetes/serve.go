package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/orchestrator/host/remote"
	"foreshadow/agent/postgres"
)

// HostOptions configures ServeHost.
type HostOptions struct {
	Dir          string // for the servers; absolute
	SecretDir    string // the mounted secret
	IP           string // to listen on
	ClockLibrary string // used if the image has none; may be empty
	Log          *slog.Logger
}

// ServeHost is the process of an instance's pod. It offers the pod to the agent as a host.Host until ctx ends, and then
// shuts the servers down. It starts no server by itself.
func ServeHost(ctx context.Context, o HostOptions) error {
	identity, err := readServerIdentity(o.SecretDir)
	if err != nil {
		return fmt.Errorf("read the instance's secret: %w", err)
	}

	library := cmp.Or(postgres.FindClockLibrary(), o.ClockLibrary)
	if !shiftsClock(ctx, library) {
		o.Log.Warn("the clock cannot be shifted in this image", "library", library)
		library = ""
	}
	pod, err := local.New(local.Options{Dir: o.Dir, Locales: postgres.LocaleDir(filepath.Join(o.Dir, "locales")),
		ClockLibrary: func() string { return library }, Log: o.Log})
	if err != nil {
		return err
	}

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", podAddress(o.IP))
	if err != nil {
		return err
	}
	o.Log.Info("waiting for the agent", "address", listener.Addr())
	err = remote.Serve(ctx, listener, identity, pod)

	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return errors.Join(err, pod.StopAll(stopping))
}

// shiftsClock tries datefudge's library, which may have been built for another C library.
func shiftsClock(ctx context.Context, library string) bool {
	date := exec.CommandContext(ctx, "date", "+%s")
	date.Env = []string{"LD_PRELOAD=" + library, "DATEFUDGE=-86400"}
	output, _ := date.Output()
	seconds, _ := strconv.ParseInt(strings.TrimSpace(string(output)), 10, 64)
	return time.Until(time.Unix(seconds, 0)) > time.Hour
}
