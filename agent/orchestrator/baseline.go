package orchestrator

import (
	"context"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/sqlerr"
)

// The baseline is a stopped copy of an instance as built, which RESET restores. Unless it shares its blocks, it is kept
// only while it fits into max_size and onto the disk. Without it, RESET rebuilds the instance.

// maxCopiedBaseline limits the build time and disk space that a baseline costs without reflinks.
const maxCopiedBaseline = 128 << 20

func (c *InstanceConfig) baselineID() string { return c.hostName() + ".baseline" }

// chooseBaseline decides whether a loaded server gets a baseline. The host copies the files during the restart that ends
// the build, because an online copy lacks the rows of unlogged tables.
func (s *servers) chooseBaseline(ctx context.Context, i *instance, built *host.Server) error {
	if err := s.checkSize(ctx, i); err != nil {
		return err
	}
	disk, err := built.Host.Disk(ctx)
	if err != nil {
		return err
	}

	s.registry.change(i, func(r *record) {
		r.BaselineBytes = 0
		if r.getsBaseline(disk) {
			r.BaselineBytes, built.Spec.Baseline = r.SizeBytes, r.Config.baselineID()
		}
	})
	return nil
}

func (r *record) getsBaseline(disk host.Disk) bool {
	c := &r.Config
	temporary := c.Apply != nil && c.Apply.Drop
	if temporary || !c.hosted() || c.planOnly() {
		return false
	}
	// A release test needs room for three more copies.
	return disk.Reflinks || r.SizeBytes <= min(maxCopiedBaseline, r.MaxSize/2, disk.Available()/4)
}

// freeSpace removes the orphans in an instance's pod, and its baseline if that no longer fits.
func (s *servers) freeSpace(ctx context.Context, i *instance) error {
	r := s.registry.recordOf(i)
	var h host.Host = s.opts.local
	if r.Config.Backend == onKubernetes {
		running := i.currentServer()
		if running == nil || !r.Config.hosted() {
			return nil
		}
		h = running.Host
		if err := s.registry.removeOrphans(ctx, h, true, s.opts.Log); err != nil {
			return err
		}
	}

	disk, err := h.Disk(ctx)
	fits := disk.Reflinks || s.registry.sizeWithCopies(r.Config.Name)+r.BaselineBytes <= r.MaxSize
	if err != nil || r.BaselineBytes == 0 || fits && disk.Available() > restartDiskSpace {
		return err
	}
	if err := s.registry.update(i, func(r *record) { r.BaselineBytes = 0 }); err != nil {
		return err
	}
	s.opts.Log.Info("removing the baseline of an instance to free space", "instance", r.Config.Name)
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
