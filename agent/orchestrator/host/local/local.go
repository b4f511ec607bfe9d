// Package local implements host.Host with the files and processes of this machine, which is the agent's host or an
// instance's pod. A server listens only on a Unix socket in a private directory. The package does not deal with
// forecasts, approvals or rows.
package local

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/machine"
	"foreshadow/cluster/kernel"
)

// Options configures a Host. Only Dir is required.
type Options struct {
	Dir            string // absolute; must be accessible to the PostgreSQL OS user
	BinDir, OSUser string
	Locales        postgres.LocaleDir
	Disk           func() (free, all int64, err error) // defaults to the file system of Dir
	ClockLibrary   func() string                       // default postgres.FindClockLibrary
	Log            *slog.Logger
}

// Host runs servers below one directory.
type Host struct {
	opts      Options
	reflinks  bool
	startedAt time.Time

	mu      sync.Mutex
	servers map[string]*server
}

// New returns a Host, and starts no server.
func New(o Options) (*Host, error) {
	if err := os.MkdirAll(filepath.Join(o.Dir, "data"), 0o755); err != nil {
		return nil, err
	}
	if o.Disk == nil {
		o.Disk = func() (free, all int64, err error) { return machine.Disk(o.Dir) }
	}
	if o.ClockLibrary == nil {
		o.ClockLibrary = postgres.FindClockLibrary
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Host{opts: o, startedAt: time.Now(), reflinks: kernel.Reflinks(filepath.Join(o.Dir, "data")),
		servers: map[string]*server{}}, nil
}

// DataDir returns a server's data directory.
func (h *Host) DataDir(name string) string { return filepath.Join(h.opts.Dir, "data", name) }

// socketDir returns a server's socket directory. It is stable across restarts and short enough for a socket path.
func (h *Host) socketDir(name string) string {
	dir := filepath.Join(h.opts.Dir, "run", name)
	if len(dir) <= postgres.LongestSocketDir {
		return dir
	}
	return filepath.Join("/tmp", fmt.Sprintf("fspi-%x", sha256.Sum256([]byte(h.DataDir(name))))[:24])
}

func (h *Host) Control(name string) host.Control { return h.server(name) }

func (h *Host) server(name string) *server {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.servers[name]
	if s == nil {
		s = &server{Files: Files(h.DataDir(name)), host: h, socketDir: h.socketDir(name)}
		s.Server, s.Meter = &inside.Server{Config: s.ConnConfig, Log: h.opts.Log}, s.postmaster
		h.servers[name] = s
	}
	return s
}

func (h *Host) Servers(context.Context) (names []string, err error) {
	dirs, err := os.ReadDir(h.DataDir(""))
	for _, dir := range dirs {
		names = append(names, dir.Name())
	}
	return names, err
}

func (h *Host) Disk(context.Context) (host.Disk, error) {
	free, total, err := h.opts.Disk()
	return host.Disk{Free: free, Total: total, Reflinks: h.reflinks}, err
}

func (h *Host) StartedAt(context.Context) (time.Time, error) { return h.startedAt, nil }

func (h *Host) FindUpgrade(_ context.Context, major int, dirs string) (string, error) {
	return postgres.FindUpgrade(major, dirs), nil
}

func (h *Host) UnknownOptions(_ context.Context, binDir string, options []string) ([]string, error) {
	return postgres.UnknownOptions(binDir, options)
}

// StopAll shuts all servers down.
func (h *Host) StopAll(ctx context.Context) error {
	var stopping errgroup.Group
	h.mu.Lock()
	for _, s := range h.servers {
		stopping.Go(func() error { return s.Stop(ctx) })
	}
	h.mu.Unlock()
	return stopping.Wait()
}
