package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Constants for cost estimates. The build report compares actual values with the estimates.
const (
	emptyServer     = 64 << 20 // data directory without user rows, including WAL
	minMaxSize      = 1 << 30
	rowsPerSecond   = 120_000  // conservative; includes indexes and constraints
	maxPlanOnlySize = 64 << 40 // limit for fidelity = plan, which needs one sparse file per gigabyte
)

// agentConnections is the number of a server's connections that clients cannot use.
const agentConnections = 10

// planSize derives the disk space, the server size and the cost from the planned rows.
func (p *Planner) planSize(w requestParams, c *InstanceConfig) error {
	var rows int64
	estimate := int64(emptyServer)
	full := estimate
	for _, g := range c.DataSeed.Growth {
		full += g.Bytes
		part := cmp.Or(g.Share, 1)
		rows += int64(part * float64(g.Rows))
		estimate += int64(part * float64(g.Bytes))
	}

	if c.PlanOnly() && full > maxPlanOnlySize {
		return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance %q would plan for more than %s", c.Name,
			units.Size(maxPlanOnlySize)).
			WithDetail("Its tables would have %s.", units.Size(full)).WithHint("Choose a nearer horizon or a smaller volume.")
	}
	if c.PlanOnly() {
		rows = 0
		estimate = emptyServer
	}
	if c.Backtest != nil { // three servers are built in sequence
		rows = 3 * rows
		estimate = max(estimate, emptyServer+c.Backtest.TodayBytes)
	}

	c.StorageCapacity = StorageCapacity{Estimate: estimate,
		Max: cmp.Or(w.maxSize, min(max(minMaxSize, 2*estimate*int64(1+w.copies)), p.MaxSize))}

	cpu, memory := p.Backend(c.Backend).DefaultSize(estimate)
	cpu = cmp.Or(w.cpu, cpu)
	memory = cmp.Or(w.memory, memory) >> 20 << 20
	connections := cmp.Or(w.connections, p.MaxConnections)
	c.InstanceSize = InstanceSize{CPU: cpu, Memory: memory, Settings: settings(cpu, memory, connections)}
	if c.DataSeed.Fidelity == FidelitySample { // ANALYZE would replace the full-size statistics
		c.InstanceSize.Settings["autovacuum"] = "off"
	}
	c.NetworkConfiguration = NetworkConfiguration{Listen: "unix socket", Database: c.Name,
		MaxConnections: connections, ApproversRead: true, ApproversOwn: true}
	c.Cost = Cost{Rows: rows, DiskBytes: estimate, MemoryBytes: memory, BuildSeconds: 4 + rows/rowsPerSecond}
	return nil
}

func settings(cpu int, memory int64, connections int) map[string]string {
	return map[string]string{
		"shared_buffers":                   units.Megabytes(memory / 4),
		"effective_cache_size":             units.Megabytes(memory * 3 / 4),
		"maintenance_work_mem":             units.Megabytes(min(max(memory/8, 32<<20), 1<<30)),
		"work_mem":                         units.Megabytes(max(memory/int64(4*connections), 4<<20)),
		"max_connections":                  strconv.Itoa(connections + agentConnections),
		"max_worker_processes":             strconv.Itoa(cpu + 4),
		"max_parallel_workers":             strconv.Itoa(cpu),
		"max_parallel_workers_per_gather":  strconv.Itoa(max(1, cpu/2)),
		"max_parallel_maintenance_workers": strconv.Itoa(max(1, cpu/2)),
		"temp_file_limit":                  "20GB",
	}
}

// Resize derives new server settings. The lock table does not shrink with the number of connections.
func (c *InstanceConfig) Resize(cpu int, memory int64, connections int) {
	all := maps.Clone(c.InstanceSize.Settings)
	maps.Copy(all, settings(cpu, memory, connections))
	before, _ := strconv.Atoi(c.InstanceSize.Settings["max_connections"])
	all["max_connections"] = strconv.Itoa(max(before, connections+agentConnections))
	c.InstanceSize = InstanceSize{CPU: cpu, Memory: memory, Settings: all}
	c.NetworkConfiguration.MaxConnections = connections
	c.Cost.MemoryBytes = memory
}

// MemoryWithCopies includes the memory that all named copies share.
func (c *InstanceConfig) MemoryWithCopies() int64 {
	return c.InstanceSize.Memory * int64(1+min(c.Copies, 1))
}

// sizeLockTable raises max_locks_per_transaction so that one transaction can lock all tables and their indexes, as a
// query on a table with many partitions does.
func sizeLockTable(ctx context.Context, source Source, c *InstanceConfig) error {
	const locksPerTable = 8
	const serverDefault = 64
	tables, err := source.Store.Relations(ctx, 0)
	if err != nil {
		return fmt.Errorf("list captured tables: %w", err)
	}

	n := locksPerTable * len(tables) / (c.NetworkConfiguration.MaxConnections + agentConnections)
	if n > serverDefault {
		c.InstanceSize.Settings["max_locks_per_transaction"] = strconv.Itoa(n)
	}
	return nil
}

// CheckResources returns an error unless there is disk space and memory for building a plan now.
func (p *Planner) CheckResources(c InstanceConfig) error {
	if err := p.checkCapacity(c); err != nil {
		return err
	}
	return p.Backend(c.Backend).CheckMemory(c)
}

// checkCapacity returns an error if the estimated size exceeds max_size or the available disk space.
func (p *Planner) checkCapacity(c InstanceConfig) error {
	need := c.StorageCapacity.Estimate
	limit := c.StorageCapacity.Max
	if need > limit {
		return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance %q would exceed its max_size", c.Name).
			WithDetail("The instance needs about %s, and the limit is %s.", units.Size(need), units.Size(limit)).
			WithHint("Increase max_size, or choose a nearer horizon or a lower quantile.")
	}
	if err := checkCopiesFit(c, need); err != nil {
		return err
	}
	return p.Backend(c.Backend).CheckDiskSpace(c)
}

// checkCopiesFit returns an error unless an instance of the given size can have all its approved copies.
func checkCopiesFit(c InstanceConfig, size int64) error {
	switch need := int64(c.Copies+1) * size; {
	case c.Copies == 0:
	case !c.Hosted() || c.PlanOnly():
		return sqlerr.New(sqlerr.FeatureNotSupported, "predictive instance %q cannot have copies", c.Name).
			WithDetail("Copies need an instance with rows, on the agent's host or in a pod that runs the agent's program.")
	case need > c.StorageCapacity.Max:
		return ErrCopiesTooLarge(c.Name, need, c.StorageCapacity.Max)
	}
	return nil
}

// ErrCopiesTooLarge is the error for an instance whose copies do not fit into max_size.
func ErrCopiesTooLarge(name string, need, limit int64) error {
	return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance %q and its copies would exceed max_size", name).
		WithDetail("They need about %s, and the limit is %s.", units.Size(need), units.Size(limit)).
		WithHint("Increase max_size, or use fewer copies.")
}
