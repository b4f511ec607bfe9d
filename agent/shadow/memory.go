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

// watchMemory frees memory while it is exhausted, also during a long commit or checkpoint. It checks less often while the
// process is far below its limit.
func (df *dbFile) watchMemory(ctx context.Context) {
	for pause := time.Second; ; {
		select {
		case <-ctx.Done():
			return
		case <-pace.After(pause):
		case <-df.memoryLow:
		}
		if pause = time.Second; machine.Private("self") > df.options.ProcessMemory/4 {
			pause = 250 * time.Millisecond
			df.makeRoom()
		}
	}
}

// makeRoom makes DuckDB give up half of its cache and keep at most three quarters of its limit, if memory is exhausted.
func (df *dbFile) makeRoom() {
	if !df.options.exhausted() {
		return
	}
	df.evict(func(limit int64, u memoryUsage) int64 {
		if u.cached < 2*keptCache {
			return limit / 4 * 3
		}
		return min(limit/4*3, u.total-u.cached/2)
	})
}

// keptCache is the cache size in bytes that evictions leave, so that the statements that run meanwhile can use it.
const keptCache = 32 << 20

// memoryUsage is DuckDB's memory in bytes. The total includes cached blocks of the file and rows that await a checkpoint.
type memoryUsage struct{ total, cached, unwritten int64 }

func readUsage(c *duckdb.Conn) (u memoryUsage, err error) {
	rows, err := duckdb.Collect[struct {
		Tag   string
		Bytes int64
	}](c.Rows("SELECT tag, memory_usage_bytes FROM duckdb_memory()"))
	for _, r := range rows {
		switch u.total += r.Bytes; r.Tag {
		case "BASE_TABLE":
			u.cached = r.Bytes
		case "IN_MEMORY_TABLE":
			u.unwritten = r.Bytes
		}
	}
	return u, err
}

// evict lowers DuckDB's limit for a moment. DuckDB then drops cached blocks of the file, spills other buffers if that is
// not enough, and releases the memory. If too many buffers are in use, it refuses the lower limit.
func (df *dbFile) evict(lowered func(limit int64, u memoryUsage) int64) {
	c, err := df.connect()
	if err != nil {
		return
	}
	defer c.Close()
	df.limiting.Lock()
	defer df.limiting.Unlock()
	u, unknown := readUsage(c)
	limit, err := units.ParseSize(df.options.MemoryLimit)
	if to := lowered(limit, u); err == nil && unknown == nil && to < u.total {
		_ = c.ExecAlone(fmt.Sprintf("SET memory_limit = '%dB'; SET memory_limit = %s", to, quote.Standard(df.options.MemoryLimit)))
	}
}

// memoryGuard cancels a statement that is computing while memory is exhausted. DuckDB's limit does not cover the values
// in flight between its operators. A statement that is short or waits for its client costs no check.
type memoryGuard struct {
	file        *dbFile
	ctx         context.Context // the statement's
	cancel      context.CancelCauseFunc
	busy, armed atomic.Bool
	warned      bool // memory was exhausted at the last check; only the armed timer uses it
}

func newMemoryGuard(ctx context.Context, file *dbFile) *memoryGuard {
	g := &memoryGuard{file: file}
	g.ctx, g.cancel = context.WithCancelCause(ctx)
	return g
}

// enter marks the start of a call into DuckDB.
func (g *memoryGuard) enter() {
	g.file.computing.Add(1)
	g.busy.Store(true)
	g.arm()
}

// leave marks the end of the call, and converts its error.
func (g *memoryGuard) leave(ctx context.Context, err error) error {
	g.file.computing.Add(-1)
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
		exhausted := g.busy.Load() && g.file.options.exhausted()
		if exhausted && g.warned {
			g.cancel(errMemory)
		} else if exhausted {
			pace.Wake(g.file.memoryLow) // the cache goes first
		}
		g.warned = exhausted
		g.armed.Store(false)
		g.arm()
	})
}
