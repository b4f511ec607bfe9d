package remote

import (
	"context"
	"net"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/history"
)

// fakeHost reports each call that it receives, and gives a prepared answer.
type fakeHost struct {
	answer
	server   string
	received chan invocation
	hangs    bool     // Upgrade ends only when it is canceled
	socket   net.Conn // of the server "shop"
}

// An invocation is a call of a Go method, without its context and its host.StepFunc.
type invocation struct {
	server, method string
	args           []any
}

type answer struct {
	steps  [][2]string
	result any
	err    error
}

func (f fakeHost) record(method string, args ...any) error {
	f.received <- invocation{f.server, method, args}
	return f.err
}

func resultOf[T any](f fakeHost) T {
	result, _ := f.result.(T)
	return result
}

func (f fakeHost) Control(name string) host.Control {
	f.server = name
	return f
}

func (f fakeHost) Socket() (string, int) { return "", 0 }

func (f fakeHost) ConnConfig(role, database string) (*pgx.ConnConfig, error) {
	return ConnConfig(role, database, func(context.Context) (net.Conn, error) {
		if f.server != "shop" {
			return nil, net.ErrClosed
		}
		return f.socket, nil
	})
}

func (f fakeHost) Upgrade(ctx context.Context, u host.Upgrade, step host.StepFunc) (string, error) {
	for _, s := range f.steps {
		step(s[0], s[1])
	}
	if f.hangs {
		<-ctx.Done()
	}
	return resultOf[string](f), f.record("Upgrade", u)
}

func (f fakeHost) Servers(context.Context) ([]string, error) {
	return resultOf[[]string](f), f.record("Servers")
}

func (f fakeHost) Disk(context.Context) (host.Disk, error) {
	return resultOf[host.Disk](f), f.record("Disk")
}

func (f fakeHost) StartedAt(context.Context) (time.Time, error) {
	return resultOf[time.Time](f), f.record("StartedAt")
}

func (f fakeHost) FindUpgrade(_ context.Context, major int, dirs string) (string, error) {
	return resultOf[string](f), f.record("FindUpgrade", major, dirs)
}

func (f fakeHost) UnknownOptions(_ context.Context, binDir string, options []string) ([]string, error) {
	return resultOf[[]string](f), f.record("UnknownOptions", binDir, options)
}

func (f fakeHost) Create(_ context.Context, spec host.Spec) error {
	return f.record("Create", spec)
}

func (f fakeHost) EndLoading(_ context.Context, spec host.Spec) error {
	return f.record("EndLoading", spec)
}

func (f fakeHost) CopyFrom(_ context.Context, original string) error {
	return f.record("CopyFrom", original)
}

func (f fakeHost) TakeFiles(_ context.Context, used string) error {
	return f.record("TakeFiles", used)
}

func (f fakeHost) PrepareCopy(_ context.Context, original string) error {
	return f.record("PrepareCopy", original)
}

func (f fakeHost) Sync(context.Context) error {
	return f.record("Sync")
}

func (f fakeHost) Restore(_ context.Context, command string) error {
	return f.record("Restore", command)
}

func (f fakeHost) Adopt(context.Context) error {
	return f.record("Adopt")
}

func (f fakeHost) Remove(context.Context) error {
	return f.record("Remove")
}

func (f fakeHost) Start(_ context.Context, spec host.Spec) error {
	return f.record("Start", spec)
}

func (f fakeHost) Stop(context.Context) error {
	return f.record("Stop")
}

func (f fakeHost) Kill(context.Context) error {
	return f.record("Kill")
}

func (f fakeHost) Freeze(_ context.Context, except uint32) error {
	return f.record("Freeze", except)
}

func (f fakeHost) Thaw(context.Context) error {
	return f.record("Thaw")
}

func (f fakeHost) Status(context.Context) (host.Status, error) {
	return resultOf[host.Status](f), f.record("Status")
}

func (f fakeHost) StartLog(context.Context) (string, error) {
	return resultOf[string](f), f.record("StartLog")
}

func (f fakeHost) Checkpoint(context.Context) (history.LSN, error) {
	return resultOf[history.LSN](f), f.record("Checkpoint")
}

func (f fakeHost) Size(_ context.Context, dir string) (int64, error) {
	return resultOf[int64](f), f.record("Size", dir)
}

func (f fakeHost) ReadHead(_ context.Context, path string, size int64) ([]byte, error) {
	return resultOf[[]byte](f), f.record("ReadHead", path, size)
}

func (f fakeHost) CreateRelation(_ context.Context, path string, size int64, head []byte) error {
	return f.record("CreateRelation", path, size, head)
}

func (f fakeHost) RemoveRelations(_ context.Context, paths []string) error {
	return f.record("RemoveRelations", paths)
}

func (f fakeHost) CutWAL(_ context.Context, segment string, offset int64) error {
	return f.record("CutWAL", segment, offset)
}

func (f fakeHost) CPUTimes(_ context.Context, backend uint32) (host.CPUTimes, error) {
	return resultOf[host.CPUTimes](f), f.record("CPUTimes", backend)
}

func (f fakeHost) Usage(context.Context) (host.Usage, error) {
	return resultOf[host.Usage](f), f.record("Usage")
}
