// Package host defines the machine on which an instance's servers run: all that builds and rehearsals need besides SQL.
// The package local implements it, and the package remote reaches that implementation inside a pod.
package host

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Host runs named PostgreSQL servers, such as an instance and its copies. It is safe for concurrent use.
//
// A pod keeps its program when the agent is upgraded. Therefore the methods of Host and Control may be added to, and
// their structs may get fields, but a method's parameters must not change. The fields' names are sent as JSON, so a
// renamed field needs a tag with its old name. The tests of package remote check this.
type Host interface {
	// Control returns the control of a server, which need not exist. The name must be a file name.
	Control(name string) Control
	// Servers lists the servers that have files.
	Servers(ctx context.Context) ([]string, error)
	// Disk describes the file system of the servers.
	Disk(ctx context.Context) (Disk, error)
	// StartedAt returns when the host's process began. No server keeps running when it ends.
	StartedAt(ctx context.Context) (time.Time, error)
	// FindUpgrade is postgres.FindUpgrade on the host.
	FindUpgrade(ctx context.Context, major int, dirs string) (binDir string, err error)
	// UnknownOptions is postgres.UnknownOptions on the host.
	UnknownOptions(ctx context.Context, binDir string, options []string) ([]string, error)
}

// Control manages the files and processes of one server. After a failure to create it, call Remove.
type Control interface {
	Files
	Meter

	// ConnConfig returns the connection settings for a role.
	ConnConfig(role, database string) (*pgx.ConnConfig, error)
	// Socket returns the socket directory and the postmaster of a server on the caller's machine, and otherwise zeros.
	Socket() (dir string, postmaster int)

	// Create initializes a server and starts it.
	Create(ctx context.Context, spec Spec) error
	// EndLoading makes a created server durable and applies its final settings.
	EndLoading(ctx context.Context, spec Spec) error
	// CopyFrom creates a stopped copy of another server of the host, which may be running. It does not call Sync.
	CopyFrom(ctx context.Context, original string) error
	// TakeFiles ends another server like Remove, but moves its files to this one. CopyFrom then has the same result as
	// without them, and writes only the blocks that differ.
	TakeFiles(ctx context.Context, used string) error
	// PrepareCopy does most of the work of a later CopyFrom, after TakeFiles. The server cannot be started in between.
	PrepareCopy(ctx context.Context, original string) error
	// Sync flushes the server's files to disk.
	Sync(ctx context.Context) error
	// Restore creates a stopped server from the backup that a shell command fetches; see postgres.Restore.
	Restore(ctx context.Context, command string) error
	// Adopt restarts a restored server, adds the role inside.Owner, and lets all roles log in.
	Adopt(ctx context.Context) error
	// Upgrade runs pg_upgrade on a stopped server, and returns its output if it refuses.
	Upgrade(ctx context.Context, u Upgrade, step StepFunc) (refusal string, err error)
	// Remove stops the server immediately and deletes it, in any state.
	Remove(ctx context.Context) error

	// Start starts the server unless it is running, and waits until it accepts connections.
	Start(ctx context.Context, spec Spec) error
	// Stop performs a fast shutdown.
	Stop(ctx context.Context) error
	// Kill ends the server as a crash would.
	Kill(ctx context.Context) error
	// Freeze suspends all processes but one backend, until Thaw or Kill.
	Freeze(ctx context.Context, except uint32) error
	Thaw(ctx context.Context) error

	Status(ctx context.Context) (Status, error)
	// StartLog returns what the server has logged since its last start.
	StartLog(ctx context.Context) (string, error)
	// Checkpoint returns the LSN of the latest checkpoint in the control file.
	Checkpoint(ctx context.Context) (history.LSN, error)
}

// Files gives access to a data directory. Paths are relative to it.
type Files interface {
	// Size returns the disk usage below a directory, without the holes of sparse files. "." is the whole server.
	Size(ctx context.Context, dir string) (int64, error)
	// ReadHead returns at most the first size bytes of a file.
	ReadHead(ctx context.Context, path string, size int64) ([]byte, error)
	// CreateRelation creates the sparse 1 GB segments of a relation of size bytes that begins with head.
	CreateRelation(ctx context.Context, path string, size int64, head []byte) error
	// RemoveRelations deletes all segments and forks of relations.
	RemoveRelations(ctx context.Context, paths []string) error
	// CutWAL discards the WAL of a stopped server from an offset in the named segment on.
	CutWAL(ctx context.Context, segment string, offset int64) error
}

// ErrUnreachable has the SQLSTATE of calls that a remote host did not answer.
var ErrUnreachable = sqlerr.New(sqlerr.CannotConnectNow, "could not reach the host of the predictive instance")

// StepFunc receives the name and the output of a step when it ends.
type StepFunc func(name, output string)

// Spec says how a server runs.
type Spec struct {
	Settings    map[string]string
	ClockOffset time.Duration // added to the real time, if the host can shift the clock

	// The remaining fields apply from Create to EndLoading.
	Empty        bool     // no rows will be loaded, so EndLoading needs no restart
	Baseline     string   // if set, EndLoading leaves a durable, stopped copy under this name
	Nice         int      // see postgres.Options
	Major        int      // the version of PostgreSQL, if the host has it; otherwise its newest
	Locales      []string // compiled if the host lacks them
	CronDatabase string   // the database in which pg_cron will be created, if any
}

// Upgrade describes a run of pg_upgrade.
type Upgrade struct {
	BinDir         string   // from FindUpgrade
	InitArgs, Args []string // further arguments of initdb and pg_upgrade
}

// Status is the state of a server's processes.
type Status struct{ Running, ShiftedClock bool }

// Disk describes a file system. Sizes are in bytes.
type Disk struct {
	Free, Total int64
	Reflinks    bool // copies share their blocks, and so take almost no time or space
}

// Available returns the number of bytes that may still be written. The primary and the agent may share the disk, so 3%
// of it (at least 256 MB, at most 10 GB) is reserved.
func (d Disk) Available() int64 { return max(0, d.Free-min(max(d.Total*3/100, 256<<20), 10<<30)) }
