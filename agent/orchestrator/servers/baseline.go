package servers

import (
	"context"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/backend"
	"foreshadow/agent/orchestrator/registry"
)

// The baseline is a stopped copy of an instance as built, which RESET restores. Unless it shares its blocks, it is kept
// only while it fits into max_size and onto the disk. Without it, RESET rebuilds the instance. An instance that
// follows deployments has none, because it would have an old schema.

// maxCopiedBaseline limits the build time and disk space that a baseline costs without reflinks.
const maxCopiedBaseline = 128 << 20

// ChooseBaseline decides whether a loaded server gets a baseline. The host copies the files during the restart that ends
// the build, because an online copy lacks the rows of unlogged tables.
func (s *Servers) ChooseBaseline(ctx context.Context, i *registry.Entry, built *host.Server) error {
	if err := s.CheckSize(ctx, i); err != nil {
		return err
	}
	disk, err := built.Host.Disk(ctx)
	if err != nil {
		return err
	}

	i.Change(func(r *registry.Record) {
		r.BaselineBytes = 0
		if getsBaseline(r, disk) {
			r.BaselineBytes = r.SizeBytes
			built.Spec.Baseline = r.Config.BaselineID()
		}
	})
	return nil
}

func getsBaseline(r *registry.Record, disk host.Disk) bool {
	c := &r.Config
	temporary := c.Apply != nil && c.Apply.Drop
	if temporary || c.Follow || !c.Hosted() || c.PlanOnly() {
		return false
	}
	// A release test needs room for three more copies.
	return disk.Reflinks || r.SizeBytes <= min(maxCopiedBaseline, r.MaxSize/2, disk.Available()/4)
}

// CheckRoomForReset returns an error unless an instance's baseline can be copied.
func (s *Servers) CheckRoomForReset(ctx context.Context, i *registry.Entry) error {
	server, err := s.findServer(ctx, i.Record())
	if err != nil {
		return err
	}
	return s.requireRoomForCopy(ctx, server.Sibling(i.Config.BaselineID()), i.Config.Name, 0)
}

// FreeSpace removes the orphans in an instance's pod, and its spare copy and baseline if they no longer fit.
func (s *Servers) FreeSpace(ctx context.Context, i *registry.Entry) error {
	r := i.Record()
	s.Spares.removeUnwanted(r.Config.Name)

	h := s.AgentHost
	if !s.backend(i.Config).Traits().SharesDisk {
		running := i.CurrentServer()
		if running == nil || !r.Config.Hosted() {
			return nil
		}
		h = running.Host
		if err := s.RemoveOrphans(ctx, h, true); err != nil {
			return err
		}
	}

	disk, err := h.Disk(ctx)
	if err != nil || r.BaselineBytes == 0 {
		return err
	}
	fits := disk.Reflinks || s.Registry.SizeWithCopies(r.Config.Name)+r.BaselineBytes <= r.MaxSize
	if fits && !r.Config.Follow && disk.Available() > backend.RestartDiskSpace {
		return nil
	}

	if err := i.Update(func(r *registry.Record) { r.BaselineBytes = 0 }); err != nil {
		return err
	}
	s.Log.Info("removing the baseline of an instance to free space", "instance", r.Config.Name)
	return h.Control(r.Config.BaselineID()).Remove(ctx)
}
