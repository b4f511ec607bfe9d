package orchestrator

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/machine"
	"foreshadow/sql/history"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// AlterRequest asks for the plan of an ALTER PREDICTIVE INSTANCE.
type AlterRequest struct {
	Name           string
	Source         string // the proposer's database
	Params         map[string]string
	Horizon        time.Duration // the value of the parameter horizon
	Refresh, Reset bool
}

// Method is the way in which an instance is altered.
type Method string

// The methods, from the least to the most disruptive.
const (
	InPlace Method = "in place"
	Restart Method = "restart"
	Restore Method = "restore" // from the baseline
	Rebuild Method = "rebuild"
)

// Alteration is the approved plan of an ALTER PREDICTIVE INSTANCE.
type Alteration struct {
	Set    map[string]string `json:"-"` // stored as the request's arguments
	Method Method            `json:"method"`
	Lost   string            `json:"lost"`
	Notes  []string          `json:"notes,omitempty"`
	Build  *InstanceConfig   `json:"build,omitempty"` // only for Rebuild
}

var lostBy = map[Method][]string{
	Restart: {"open sessions, but no data"},
	Restore: {"open sessions, and all changes made in the instance"},
	Rebuild: {"open sessions, running tests, all copies, and all changes made in the instance"},
}

// PlanAlter returns the plan for a change of an instance, or an error if the change cannot work.
func (p *planner) PlanAlter(ctx context.Context, q AlterRequest) (Alteration, error) {
	a := Alteration{Set: q.Params}
	i, err := p.registry.lookupReady(q.Name)
	if err != nil {
		return a, err
	}
	old := p.registry.recordOf(i)
	next, w, err := p.applyParameters(old, q.Params)
	if err != nil {
		return a, err
	}
	if text, given := q.Params["horizon"]; given && q.Horizon == 0 {
		return a, parameter.Invalid("horizon", text, "Give an interval, such as '180 days'.")
	}

	was := paramsOf(old)
	if all, _, err := machine.Memory("/"); err == nil && w.backend == onHost && w.memory > max(all.Total, was.memory) {
		return a, sqlerr.New(sqlerr.OutOfMemory, "memory exceeds the %s of the agent's host", units.Size(all.Total))
	}

	q.Refresh = q.Refresh || q.Horizon != 0 || w.quantile != was.quantile || w.volume != was.volume || w.clock != was.clock
	a.Method = chooseMethod(q, old, was, w)
	switch a.Method {
	case Rebuild:
		err = p.planRebuild(ctx, q, old, next, w, &a)
	case Restore:
		var server *host.Server
		if server, err = p.servers.findServer(ctx, &old); err == nil {
			err = requireRoomForCopy(ctx, server.Sibling(old.Config.baselineID()), q.Name)
		}
	case InPlace, Restart:
		err = p.checkNewLimits(old, next)
	}

	if w.copies != was.copies && w.copies > 0 {
		a.Notes = append(a.Notes, "holders of the test privilege can create, reset and drop copies without approval; "+
			"each lasts at most "+units.Seconds(float64(next.Config.CopyTTLSeconds)))
	}

	losses := slices.Clone(lostBy[a.Method])
	if a.Build == nil && w.copies == 0 && was.copies > 0 {
		losses = append(losses, "all copies")
	}
	if size := p.registry.sizeWithCopies(q.Name); a.Build == nil && next.MaxSize < min(size, old.MaxSize) {
		losses = append(losses, "write access, because "+units.Size(size)+" is already in use")
	}
	a.Lost = cmp.Or(strings.Join(losses, "; "), "nothing")
	return a, err
}

func chooseMethod(q AlterRequest, old record, was, w requestParams) Method {
	resized := w.cpu != was.cpu || w.memory != was.memory
	restarts := resized || w.connections != was.connections
	switch {
	case q.Refresh, q.Reset && old.BaselineBytes == 0:
		return Rebuild
	case q.Reset:
		return Restore
	case resized && old.Config.Kubernetes != nil, restarts && !old.Config.hosted():
		return Rebuild // the old pod must keep serving if the new one cannot be scheduled
	case restarts:
		return Restart
	}
	return InPlace
}

// paramsOf returns the parameters that plan an instance like r.
func paramsOf(r record) requestParams {
	c, masks := r.Config, r.Config.approvedMasking()
	w := requestParams{fidelity: c.DataSeed.Fidelity, backend: cmp.Or(c.Backend, onHost), share: c.DataSeed.Share,
		load: c.Load, volume: c.Volume, quantile: c.DataSeed.Quantile, maxSize: r.MaxSize, memory: c.InstanceSize.Memory,
		cpu: c.InstanceSize.CPU, connections: c.NetworkConfiguration.MaxConnections, seed: c.DataSeed.RandomSeed,
		masking: masking.Options{Mode: masks.Mode, Reason: masks.Reason},
		copies:  c.Copies, copyTTL: time.Duration(c.CopyTTLSeconds) * time.Second}
	if c.Clock != clockHorizon && c.ClockReason == "" {
		w.clock = c.Clock
	}
	return w
}

// applyParameters returns r with those changes of a SET list that do not affect its rows, and all its new parameters.
func (p *planner) applyParameters(r record, set map[string]string) (record, requestParams, error) {
	w := paramsOf(r)
	if err := alterParameters.Alter(&w, "predictive instance", set); err != nil {
		return r, w, err
	}
	if err := w.check(max(p.opts.MaxSize, r.MaxSize)); err != nil {
		return r, w, err
	}
	if w.ttlSet {
		r.ExpiresAt = w.ttl.Add(p.opts.timestamp())
	}

	c := &r.Config
	r.MaxSize, c.StorageCapacity.Max, c.Load = w.maxSize, w.maxSize, w.load
	c.allowCopies(w)
	c.resize(w.cpu, w.memory>>20<<20, w.connections)
	return r, w, nil
}

// resize derives new server settings. The lock table does not shrink with the number of connections.
func (c *InstanceConfig) resize(cpu int, memory int64, connections int) {
	all := maps.Clone(c.InstanceSize.Settings)
	maps.Copy(all, settings(cpu, memory, connections))
	before, _ := strconv.Atoi(c.InstanceSize.Settings["max_connections"])
	all["max_connections"] = strconv.Itoa(max(before, connections+agentConnections))
	c.InstanceSize = InstanceSize{CPU: cpu, Memory: memory, Settings: all}
	c.NetworkConfiguration.MaxConnections, c.Cost.MemoryBytes = connections, memory
}

// checkNewLimits checks a change that keeps the instance on its host.
func (p *planner) checkNewLimits(old, next record) error {
	c := next.Config
	if k := c.Kubernetes; k != nil && next.MaxSize > k.Volume {
		return sqlerr.New(sqlerr.FeatureNotSupported, "max_size exceeds the volume of predictive instance %q", c.Name).
			WithDetail("It has %s.", units.Size(k.Volume)).
			WithHint("REFRESH WITH (max_size = ...) rebuilds the instance on a larger volume.")
	}
	if c.Copies > old.Config.Copies {
		if err := checkCopiesFit(c, old.SizeBytes); err != nil {
			return err
		}
	}
	if c.memoryWithCopies() > old.Config.memoryWithCopies() {
		return p.checkMemory(c)
	}
	return nil
}

// planRebuild plans a second host for the instance: from the current data for a refresh, else from the original data.
func (p *planner) planRebuild(ctx context.Context, q AlterRequest, old, r record, w requestParams,
	a *Alteration) (err error) {
	c := r.Config
	if q.Horizon == 0 && !c.Horizon.IsZero() {
		q.Horizon = c.Horizon.Sub(c.PlannedAt)
	}
	switch {
	case q.Source != c.Source: // the plan names tables, and is visible in the proposer's database
		return sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q belongs to another database", c.Name).
			WithHint("Connect to the database that it was built from.")
	case c.Backtest != nil:
		return sqlerr.New(sqlerr.FeatureNotSupported, "a backtest cannot be rebuilt").WithHint("Create another one.")
	case q.Horizon == 0 && w.quantile != c.DataSeed.Quantile:
		return sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"quantile\" needs a horizon").WithHint("Also set horizon.")
	case q.Refresh:
		c, err = p.planWith(ctx, Request{Name: c.Name, Source: c.Source, Horizon: q.Horizon}, w)
	default:
		err = p.replanOriginal(ctx, &c, w)
		a.Notes = append(a.Notes,
			"the original rows are loaded again, with today's schema and privileges; masked values change")
	}
	if err != nil {
		return err
	}

	c.Generation, c.Apply = r.Config.Generation+1, nil
	c.TTLSeconds = int64(r.ExpiresAt.Sub(p.opts.Now()).Round(time.Second) / time.Second)
	if min(c.TTLSeconds, int64(old.ExpiresAt.Sub(p.opts.Now()).Seconds())) < c.Cost.BuildSeconds {
		return sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q expires before it can be rebuilt", c.Name).
			WithHint("Increase its ttl first.")
	}
	if c.Kubernetes != nil && q.Params["cpu"] == "" {
		c.Kubernetes.CPURequest = old.Config.Kubernetes.CPURequest
	}
	a.Build = &c
	a.Notes = append(a.Notes, "the old server serves until the new one is ready, so both need disk space and memory")
	return p.checkMemory(c)
}

// replanOriginal checks that c can be built once more, and updates its exclusions, masking and placement.
func (p *planner) replanOriginal(ctx context.Context, c *InstanceConfig, w requestParams) (err error) {
	if !c.planOnly() {
		if err := p.opts.checkRowsAvailable(ctx, *c); err != nil {
			return sqlerr.From(err).WithHint("REFRESH rebuilds the instance from the current data.")
		}
	}
	source, err := p.opts.Source(c.Source)
	if err != nil {
		return err
	}
	c.Excluded = source.Excluded.Names()

	if c.Masking, err = p.opts.Masking.plan(ctx, c.Source, w.masking); err != nil {
		return err
	}
	if c.Backend == onKubernetes {
		if err := p.servers.cluster.place(ctx, c); err != nil {
			return err
		}
	}
	return p.opts.checkCapacity(*c)
}

// checkRowsAvailable returns an error if the rows of a plan have left the history or no longer fit the schema.
func (o *Options) checkRowsAvailable(ctx context.Context, c InstanceConfig) error {
	source, err := o.Source(c.Source)
	if err != nil {
		return err
	}
	lsn, err := history.ParseLSN(c.DataSeed.LSN)
	if err != nil {
		return err
	}
	if altered, dropped := source.Store.ChangedSince(lsn); len(altered)+len(dropped) > 0 {
		return sqlerr.New(sqlerr.ObjectNotInState, "table %s was altered or dropped after predictive instance %q was built",
			append(altered, dropped...)[0], c.Name)
	}

	pin := PinPrefix + c.Name + ".check"
	if err := source.Store.Pin(ctx, pin, lsn); err != nil {
		return err
	}
	return source.Store.Unpin(context.WithoutCancel(ctx), pin)
}
