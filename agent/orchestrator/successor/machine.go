package successor

import (
	"cmp"
	"context"
	"net"
	"path/filepath"
	"runtime"
	"strconv"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/machine"
	"foreshadow/sql/quote"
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
	pl.note(c, p, conn.Config().Database)
	return pl.checkHugePages(ctx, p, m.Settings["shared_buffers"])
}

func (pl planner) note(c *Config, p primary, database string) {
	add := func(is bool, text string) {
		if is {
			c.Notes = append(c.Notes, text)
		}
	}
	ip := net.ParseIP(pl.config.host)
	add(pl.config.host != "localhost" && (ip == nil || !ip.IsLoopback()),
		"It accepts remote connections: every role that may log in to the primary can read it.")
	add(p.slotKeep == -1,
		"max_slot_wal_keep_size is unlimited on the primary: the retained WAL is limited only while the agent runs.")
	add(p.synchronous != "", "synchronous_standby_names is not copied, because these standbys follow the old primary.")
	add(!p.custom, "Settings of extensions and applications, whose names have a dot, are not copied until you run this on "+
		"the primary, in database "+quote.Ident(database)+": GRANT EXECUTE ON FUNCTION pg_show_all_file_settings() TO "+
		quote.Ident(pl.source.role)+";")
	add(p.unlogged, "Unlogged tables will be empty after a switchover, because their rows are not in the WAL.")
	add(!c.Machine.Prewarm, "This host lacks the library pg_prewarm, so its cache cannot be warmed.")
}
