package successor

import (
	"cmp"
	"context"
	_ "embed"
	"path/filepath"
	"runtime"
	"strconv"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/machine"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// planMachine plans memory, CPUs and connections: at least the primary's values, and more as the data grows.
func (pl planner) planMachine(ctx context.Context, conn *pgx.Conn, c *Config, p primary, w requestParams, g *Growth) error {
	memory, _, err := machine.Memory("/")
	if err != nil {
		return err
	}
	m := &c.Machine
	m.Dir, m.Listen = dataDir(filepath.Join(pl.opts.Dir, c.Name)), pl.opts.Listen
	m.CPU, m.Memory = cmp.Or(w.cpu, runtime.GOMAXPROCS(0)), cmp.Or(w.memory, memory.Total)
	growth := float64(c.Size.AtHorizon) / float64(max(c.Size.Now, 1))
	buffers := max(p.sharedBuffers, min(int64(growth*float64(p.sharedBuffers)), m.Memory/4))
	if w.memory != 0 || w.remote { // another host is not shared with the primary
		buffers = max(p.sharedBuffers, m.Memory/4)
	}

	if buffers > memory.Available() {
		return sqlerr.New(sqlerr.OutOfMemory, "not enough memory for successor %q", c.Name).
			WithDetail("The successor's shared_buffers would be %s; %s are available on this host.",
				units.Size(buffers), units.Size(memory.Available())).
			WithHint("Give a smaller memory, or lower shared_buffers on the primary.")
	}
	if m.Settings, err = postgres.ReadStandbyMinimums(ctx, conn); err != nil {
		return err
	}

	m.Settings["shared_buffers"] = units.Megabytes(buffers)
	m.Settings["effective_cache_size"] = units.Megabytes(max(p.expectedCache, m.Memory/4*3))
	connections, _ := strconv.Atoi(m.Settings["max_connections"])
	if g.Connections {
		w.connections = max(w.connections, connections+connections/2)
	}
	m.Settings["max_connections"] = strconv.Itoa(max(connections, w.connections))
	const defaultWorkers = 8
	if w.cpu != 0 || w.remote && m.CPU > defaultWorkers {
		m.Settings["max_worker_processes"] = larger(strconv.Itoa(m.CPU), m.Settings["max_worker_processes"])
		m.Settings["max_parallel_workers"] = strconv.Itoa(m.CPU)
	}

	if err := pl.note(ctx, conn, c); err != nil {
		return err
	}
	return pl.checkHugePages(ctx, p, m.Settings["shared_buffers"])
}

//go:embed notes.sql
var notesSQL string

func (pl planner) note(ctx context.Context, conn *pgx.Conn, c *Config) error {
	if !pl.config.loopback() {
		c.Notes = append(c.Notes, "It accepts remote connections: every role that may log in to the primary can read it.")
	}
	notes, err := catalog.Values[string](ctx, conn, notesSQL)
	c.Notes = append(c.Notes, notes...)
	if !c.Machine.Prewarm {
		c.Notes = append(c.Notes, "This host lacks the library pg_prewarm, so its cache cannot be warmed.")
	}
	return err
}
