package shadow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/postgres/machine"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/pace"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// errMemory ends a statement that is computing while the process is at its limit.
var errMemory error = sqlerr.New(sqlerr.OutOfMemory, "out of memory").WithDetail("The agent has reached its memory limit.").
	WithHint("Read fewer or smaller values at a time, or raise the agent's memory limit.")

// releasing limits how often the process releases freed memory, which takes milliseconds.
var releasing struct {
	sync.Mutex
	next time.Time
}

// exhausted reports whether the process exceeds ProcessMemory even after it has released its freed memory.
func (o *Options) exhausted() bool {
	near := func() bool { return o.ProcessMemory > 0 && machine.Private("self") > o.ProcessMemory }
	if !near() {
		return false
	}
	releasing.Lock()
	defer releasing.Unlock()
	if began := time.Now(); began.After(releasing.next) {
		duckdb.ReleaseMemory()
		if near() {
			debug.FreeOSMemory()
		}
		releasing.next = time.Now().Add(4 * time.Since(began))
	}
	return near()
}

// throttle delays a writer while memory is exhausted, so that statements can end and merges and seals can free memory.
// The delay is limited, because the writer's open transaction may be what holds the memory.
func (o *Options) throttle() {
	for i := 0; i < 5 && o.exhausted(); i++ {
		time.Sleep(100 * time.Millisecond)
	}
}

// watchMemory frees memory while it is exhausted, also during a long commit or checkpoint.
func (df *dbFile) watchMemory(ctx context.Context) {
	for range pace.Ticks(ctx, 250*time.Millisecond) {
		if df.options.exhausted() {
			df.evict(func(limit int64) int64 { return limit / 4 * 3 })
		}
	}
}

// memoryUsage is DuckDB's memory in bytes. The total includes cached blocks of the file and rows that await a checkpoint.
type memoryUsage struct{ total, cached, unwritten int64 }

// memoryUsage measures DuckDB's memory. The caller holds the writer lock.
func (df *dbFile) memoryUsage() (u memoryUsage, err error) {
	err = duckdb.First(df.w.Rows("SELECT sum(bytes)::BIGINT, max(bytes) FILTER (tag = 'BASE_TABLE'), max(bytes) FILTER "+
		"(tag = 'IN_MEMORY_TABLE') FROM (SELECT tag, memory_usage_bytes AS bytes FROM duckdb_memory())")).
		Scan(&u.total, &u.cached, &u.unwritten)
	return u, err
}

// evict lowers DuckDB's limit for a moment. DuckDB then drops cached blocks of the file, and spills other buffers if that
// is not enough. If too many buffers are in use, it refuses the lower limit.
func (df *dbFile) evict(lowered func(limit int64) int64) {
	c, err := df.connect()
	if err != nil {
		return
	}
	defer c.Close()
	df.limiting.Lock()
	defer df.limiting.Unlock()
	if limit, err := units.ParseSize(df.options.MemoryLimit); err == nil {
		_ = c.ExecAlone(fmt.Sprintf("SET memory_limit = '%dB'; SET memory_limit = %s", min(lowered(limit), limit),
			quote.Standard(df.options.MemoryLimit)))
	}
}

// memoryGuard cancels a statement that is computing while memory is exhausted. DuckDB's limit does not cover the values
// in flight between its operators. A statement that is short or waits for its client costs no check.
type memoryGuard struct {
	options     *Options
	ctx         context.Context // the statement's
	cancel      context.CancelCauseFunc
	busy, armed atomic.Bool
}

func newMemoryGuard(ctx context.Context, o *Options) *memoryGuard {
	g := &memoryGuard{options: o}
	g.ctx, g.cancel = context.WithCancelCause(ctx)
	return g
}

// enter marks the start of a call into DuckDB.
func (g *memoryGuard) enter() {
	g.busy.Store(true)
	g.arm()
}

// leave marks the end of the call, and converts its error.
func (g *memoryGuard) leave(ctx context.Context, err error) error {
	g.busy.Store(false)
	if err != nil && !errors.Is(err, io.EOF) && errors.Is(context.Cause(g.ctx), errMemory) {
		return errMemory
	}
	return queryError(ctx, err)
}

func (g *memoryGuard) arm() {
	if !g.busy.Load() || g.armed.Swap(true) {
		return
	}
	time.AfterFunc(20*time.Millisecond, func() {
		if g.busy.Load() && g.options.exhausted() {
			g.cancel(errMemory)
		}
		g.armed.Store(false)
		g.arm()
	})
}
