package remote

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/history"
)

func (c client) Control(name string) host.Control {
	c.server = name
	return c
}

func (c client) ConnConfig(role, database string) (*pgx.ConnConfig, error) {
	return ConnConfig(role, database, c.openTunnel)
}

func (c client) Socket() (dir string, postmaster int) { return "", 0 }

func (c client) Servers(ctx context.Context) ([]string, error) {
	return callQuickly[[]string](ctx, c, "Servers")
}

func (c client) Disk(ctx context.Context) (host.Disk, error) {
	return callQuickly[host.Disk](ctx, c, "Disk")
}

func (c client) StartedAt(ctx context.Context) (time.Time, error) {
	return callQuickly[time.Time](ctx, c, "StartedAt")
}

func (c client) FindUpgrade(ctx context.Context, major int, dirs string) (string, error) {
	return call[string](ctx, c, "FindUpgrade", major, dirs)
}

func (c client) UnknownOptions(ctx context.Context, binDir string, options []string) ([]string, error) {
	return call[[]string](ctx, c, "UnknownOptions", binDir, options)
}

func (c client) Create(ctx context.Context, spec host.Spec) error { return c.run(ctx, "Create", spec) }

func (c client) EndLoading(ctx context.Context, spec host.Spec) error {
	return c.run(ctx, "EndLoading", spec)
}

func (c client) CopyFrom(ctx context.Context, original string) error {
	return c.run(ctx, "CopyFrom", original)
}

func (c client) TakeFiles(ctx context.Context, used string) error {
	return c.run(ctx, "TakeFiles", used)
}

func (c client) PrepareCopy(ctx context.Context, original string) error {
	return c.run(ctx, "PrepareCopy", original)
}

func (c client) Sync(ctx context.Context) error { return c.run(ctx, "Sync") }

func (c client) Restore(ctx context.Context, command string) error {
	return c.run(ctx, "Restore", command)
}

func (c client) Adopt(ctx context.Context) error { return c.run(ctx, "Adopt") }

func (c client) Upgrade(ctx context.Context, u host.Upgrade, step host.StepFunc) (string, error) {
	c.step = step
	return call[string](ctx, c, "Upgrade", u)
}

func (c client) Remove(ctx context.Context) error { return c.run(ctx, "Remove") }

func (c client) Start(ctx context.Context, spec host.Spec) error { return c.run(ctx, "Start", spec) }

func (c client) Stop(ctx context.Context) error { return c.run(ctx, "Stop") }

func (c client) Kill(ctx context.Context) error { return c.run(ctx, "Kill") }

func (c client) Freeze(ctx context.Context, except uint32) error { return c.run(ctx, "Freeze", except) }

func (c client) Thaw(ctx context.Context) error { return c.run(ctx, "Thaw") }

func (c client) Status(ctx context.Context) (host.Status, error) {
	return callQuickly[host.Status](ctx, c, "Status")
}

func (c client) StartLog(ctx context.Context) (string, error) {
	return call[string](ctx, c, "StartLog")
}

func (c client) Checkpoint(ctx context.Context) (history.LSN, error) {
	return call[history.LSN](ctx, c, "Checkpoint")
}

func (c client) Size(ctx context.Context, dir string) (int64, error) {
	return call[int64](ctx, c, "Size", dir)
}

func (c client) ReadHead(ctx context.Context, path string, size int64) ([]byte, error) {
	return call[[]byte](ctx, c, "ReadHead", path, size)
}

func (c client) CreateRelation(ctx context.Context, path string, size int64, head []byte) error {
	return c.run(ctx, "CreateRelation", path, size, head)
}

func (c client) RemoveRelations(ctx context.Context, paths []string) error {
	return c.run(ctx, "RemoveRelations", paths)
}

func (c client) CutWAL(ctx context.Context, segment string, offset int64) error {
	return c.run(ctx, "CutWAL", segment, offset)
}

func (c client) CPUTimes(ctx context.Context, backend uint32) (host.CPUTimes, error) {
	return callQuickly[host.CPUTimes](ctx, c, "CPUTimes", backend)
}

func (c client) Usage(ctx context.Context) (host.Usage, error) {
	return callQuickly[host.Usage](ctx, c, "Usage")
}
