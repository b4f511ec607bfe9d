package orchestrator

import (
	"context"
	"errors"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/sqlerr"
)

// The baseline is a stopped copy of an instance as built, which RESET restores. Unless it shares its blocks, it is kept
// only while it fits into max_size and onto the disk. Without it, RESET rebuilds the instance.

func (c *InstanceConfig) baselineID() string { return c.hostName() + ".baseline" }

// saveBaseline is the last step of a build. It stops the server, because an online copy lacks the rows of unlogged
// tables.
func (o *Orchestrator) saveBaseline(ctx context.Context, i *instance, built *host.Server) error {
	r := o.recordOf(i)
	c := &r.Config
	temporary := c.Apply != nil && c.Apply.Drop
	if temporary || !c.hosted() || c.DataSeed.Fidelity == fidelityPlan {
		return nil
	}
	disk, err := built.Host.Disk(ctx)
	fits := 2*r.SizeBytes <= r.MaxSize && 4*r.SizeBytes < disk.Available() // a release test needs the other three
	if err != nil || !fits && !disk.Reflinks {
		return err
	}

	o.change(i, func(r *record) { r.BaselineBytes = r.SizeBytes })
	if err := built.Stop(ctx); err != nil {
		return err
	}
	baseline := built.Sibling(c.baselineID())
	if err := baseline.CopyFrom(ctx, built.ID); err != nil {
		return err
	}
	return errors.Join(baseline.Sync(ctx), built.Start(ctx))
}

// freeSpace removes the orphans in an instance's pod, and its baseline if that no longer fits.
func (o *Orchestrator) freeSpace(ctx context.Context, i *instance) error {
	r := o.recordOf(i)
	var h host.Host = o.opts.local
	if r.Config.Backend == onKubernetes {
		running := i.currentServer()
		if running == nil || !r.Config.hosted() {
			return nil
		}
		h = running.Host
		if err := o.removeOrphans(ctx, h, true, o.opts.Log); err != nil {
			return err
		}
	}

	disk, err := h.Disk(ctx)
	fits := disk.Reflinks || o.sizeWithCopies(r.Config.Name)+r.BaselineBytes <= r.MaxSize
	if err != nil || r.BaselineBytes == 0 || fits && disk.Available() > restartDiskSpace {
		return err
	}
	if err := o.update(i, func(r *record) { r.BaselineBytes = 0 }); err != nil {
		return err
	}
	o.opts.Log.Info("removing the baseline of an instance to free space", "instance", r.Config.Name)
	return h.Control(r.Config.baselineID()).Remove(ctx)
}

func (o *Orchestrator) restoreBaseline(ctx context.Context, old *instance, r record) error {
	if r.BaselineBytes == 0 {
		return sqlerr.New(sqlerr.ObjectNotInState, "the baseline was removed to free space; propose RESET again")
	}
	r.Server, r.SizeBytes, r.Message = r.Config.newServerID(), r.BaselineBytes, ""
	return o.replace(ctx, old, r, nil, func(ctx context.Context, staged *instance) error {
		return o.startCopy(ctx, staged, "reset", r.Config.baselineID())
	})
}
