package servers

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/orchestrator/registry"
)

// pinKey is the context key of the lease with which a test on the named instance began.
type pinKey string

// Use leases a ready instance for the agent's internal use. The lease counts as a connection, and its server stays until
// Release even if the instance is updated. Under WithHostDiskGuard, all leases have the same server.
func (s *Servers) Use(ctx context.Context, name string) (*host.Lease, error) {
	i, releaseSlot, err := s.Registry.AcquireSlot(name)
	if err != nil {
		return nil, err
	}
	r := i.Record()
	if pinned, ok := ctx.Value(pinKey(name)).(host.Lease); ok && pinned.ID != r.ServerID() {
		pinned.Release = releaseSlot
		return &pinned, nil
	}

	releaseServer := s.Registry.Hold(r)
	release := func() {
		releaseServer()
		releaseSlot()
	}
	running, err := s.EnsureRunning(ctx, i)
	if running == nil {
		release()
		if i.Record().State == registry.Superseded {
			return s.Use(ctx, name)
		}
		if err != nil {
			return nil, err
		}
		return nil, registry.ErrUnknownInstance(name)
	}
	l := i.Config.Lease(running)
	l.Release = release
	l.BuiltAt = r.CreatedAt
	l.Cache = i.Cache
	l.Compare = func(ctx context.Context) (difference.Record, error) { return s.Differences(ctx, i.Record(), true) }
	l.Hidden = func(ctx context.Context) (difference.Record, error) { return s.hidden(ctx, *i.Config) }
	return l, nil
}

// Copy copies a ready instance to a separate server on its host, which Release removes or keeps as the spare copy.
// Run Copy and all work on the copy under WithHostDiskGuard. The same applies to Restore and LeaseAuxiliary.
func (s *Servers) Copy(ctx context.Context, name string) (*host.Lease, error) {
	copied, err := s.LeaseAuxiliary(ctx, name, "copy", func(original, made *host.Lease) error {
		if err := original.RequireRows(); err != nil {
			return err
		}
		if err := s.copyFiles(ctx, name, original.Server, made.Server); err != nil {
			return err
		}
		made.Spec = original.Spec
		made.Details = original.Details
		return made.Start(ctx)
	})
	if err != nil {
		return nil, err
	}

	remove := copied.Release
	copied.Release = sync.OnceFunc(func() {
		if !s.Spares.keep(ctx, name, copied.Server) {
			remove()
		}
	})
	return copied, nil
}

// copyFiles creates a stopped copy of a server, from its instance's spare copy if possible.
func (s *Servers) copyFiles(ctx context.Context, name string, original, made *host.Server) error {
	if spare := s.Spares.take(ctx, original.ID); spare != nil {
		err := s.requireRoomForCopy(ctx, original, name, spare.bytes)
		if err == nil {
			err = made.TakeFiles(ctx, spare.ID)
		}
		if err == nil {
			err = made.CopyFrom(ctx, original.ID)
		}
		if err == nil {
			return nil
		}

		s.Log.Info("could not use the spare copy of an instance", "instance", name, "error", err)
		if err := errors.Join(s.Auxiliary.Remove(ctx, spare.Server), s.Auxiliary.Remove(ctx, made), ctx.Err()); err != nil {
			return err
		}
	}

	if err := s.requireRoomForCopy(ctx, original, name, 0); err != nil {
		return err
	}
	if err := made.CopyFrom(ctx, original.ID); err != nil {
		return fmt.Errorf("copy instance server: %w", err)
	}
	return nil
}

// Restore runs a shell command that restores a backup, and returns a stopped server with the host and settings of the
// named instance. Release removes the server.
func (s *Servers) Restore(ctx context.Context, name, command string) (*host.Lease, error) {
	return s.LeaseAuxiliary(ctx, name, "restored", func(_, made *host.Lease) error { return made.Restore(ctx, command) })
}

// LeaseAuxiliary leases a server beside an instance, which create creates. It has the instance's settings, the real
// clock and the name of the source, unless create changes them.
func (s *Servers) LeaseAuxiliary(ctx context.Context, name, kind string,
	create func(original, made *host.Lease) error) (*host.Lease, error) {
	original, err := s.Use(ctx, name)
	if err != nil {
		return nil, err
	}
	defer original.Release()

	server := original.Sibling(s.Auxiliary.NewID(plan.HostNameOf(original.ID), kind))
	server.Spec = host.Spec{Settings: original.Spec.Settings}
	made := &host.Lease{Server: server, Details: host.Details{Name: original.Source, Source: original.Source}}
	err = create(original, made)

	made.Release = func() {
		if err := s.Auxiliary.Remove(ctx, server); err != nil {
			s.Log.Warn("could not remove an auxiliary server; it will be removed at the next start", "instance", name,
				"kind", kind, "error", err)
		}
	}
	if err != nil {
		made.Release()
		return nil, err
	}
	return made, nil
}

// Track registers an operation on an instance. Call step to report progress and end to finish it.
func (s *Servers) Track(kind, object string) (step func(phase string, done, total int64, unit string),
	end func(error)) {
	op := s.Operations.Begin(kind, object)
	return func(phase string, done, total int64, unit string) { op.Step(phase, done, total, unit, "") }, op.End
}
