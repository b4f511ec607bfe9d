package orchestrator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Copy copies a ready instance to a separate server on its host, which Release removes. Run Copy and all work on the copy
// under WithHostDiskGuard. The same applies to Restore and Rebuild.
func (o *Orchestrator) Copy(ctx context.Context, name string) (*host.Lease, error) {
	return o.auxiliaryServer(ctx, name, "copy", func(original, made *host.Lease) error {
		if err := original.RequireRows(); err != nil {
			return err
		}
		if err := requireRoomForCopy(ctx, original.Server, name); err != nil {
			return err
		}
		made.Spec, made.Details = original.Spec, original.Details
		return made.StartCopyOf(ctx, original.Server)
	})
}

func requireRoomForCopy(ctx context.Context, original *host.Server, name string) error {
	disk, err := original.Host.Disk(ctx)
	if err != nil || disk.Reflinks { // only changed blocks need space, and the disk guard watches those
		return err
	}
	size, err := original.Size(ctx, ".")
	if err != nil {
		return err
	}
	return requireRoom(disk, size, name)
}

func requireRoom(disk host.Disk, size int64, name string) error {
	if need := size + size/4; need > disk.Available() {
		return sqlerr.New(sqlerr.DiskFull, "not enough disk space for a copy of predictive instance %q", name).
			WithDetail("The copy needs about %s, and %s is available.", units.Size(need), units.Size(disk.Available()))
	}
	return nil
}

// Restore runs a shell command that restores a backup, and returns a stopped server with the host and settings of the
// named instance. Release removes the server.
func (o *Orchestrator) Restore(ctx context.Context, name, command string) (*host.Lease, error) {
	return o.auxiliaryServer(ctx, name, "restored", func(_, made *host.Lease) error { return made.Restore(ctx, command) })
}

// Rebuild builds a private server from the agent's history of the instance's source, with the host and settings of the
// instance, and returns the LSN of its data. Clients cannot connect to the server. entered is called at the start of each
// phase. Release removes the server.
func (o *Orchestrator) Rebuild(ctx context.Context, name string, entered func(phase string)) (
	l *host.Lease, at history.LSN, err error) {
	l, err = o.auxiliaryServer(ctx, name, "rebuilt", func(original, made *host.Lease) error {
		entered("plan")
		made.Name = fmt.Sprintf("rebuilt_%d", auxiliaryCount.Add(1))
		c, err := o.Plan(ctx, Request{Name: made.Name, Source: made.Source, Params: map[string]string{"backend": onHost},
			Later: true}) // the room is checked below, on the instance's host
		if err != nil {
			return err
		}
		c.InstanceSize.Memory = original.Memory
		if at, err = history.ParseLSN(c.DataSeed.LSN); err != nil {
			return err
		}

		disk, err := made.Host.Disk(ctx)
		if err != nil {
			return err
		}
		if err := requireRoom(disk, c.StorageCapacity.Estimate, name); err != nil {
			return err
		}

		b := &build{opts: &o.opts, config: c, op: o.operations.begin("rebuild", made.Source)}
		b.op.entered = entered
		_, err = b.run(ctx, func(context.Context) (*host.Server, error) { return made.Server, nil })
		b.op.end(err)
		return err
	})
	return l, at, err
}

var auxiliaryCount atomic.Int64

// auxiliaryMark is in the names of auxiliary servers only, followed by Options.runID.
const auxiliaryMark = "~"

// auxiliaryServer leases a server beside an instance, which create creates. It has the instance's settings, the real
// clock and the name of the source, unless create changes them.
func (o *Orchestrator) auxiliaryServer(ctx context.Context, name, kind string,
	create func(original, made *host.Lease) error) (*host.Lease, error) {
	original, err := o.Use(ctx, name)
	if err != nil {
		return nil, err
	}
	defer original.Release()

	server := original.Sibling(fmt.Sprint(name, ".", kind, auxiliaryCount.Add(1), auxiliaryMark, o.opts.runID))
	server.Spec = host.Spec{Settings: original.Spec.Settings}
	made := &host.Lease{Server: server, Details: host.Details{Name: original.Source, Source: original.Source}}
	err = create(original, made)

	made.Release = func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		if err := server.Remove(ctx); err != nil && !errors.Is(err, kubernetes.ErrSQLOnly) {
			o.opts.abandoned.Store(server.ID, true)
			o.opts.Log.Warn("could not remove an auxiliary server; it will be removed at the next start", "instance", name,
				"kind", kind, "error", err)
		}
	}
	if err != nil {
		made.Release()
		return nil, err
	}
	return made, nil
}

// removeAbandoned removes the auxiliary servers that a restart of the agent or of a pod has left in that pod.
func (o *Options) removeAbandoned(ctx context.Context, pod host.Host) error {
	names, err := pod.Servers(ctx)
	for _, name := range names {
		_, runID, isAuxiliary := strings.Cut(name, auxiliaryMark)
		_, released := o.abandoned.Load(strings.TrimSuffix(name, ".upgrade"))
		if isAuxiliary && (released || !strings.HasPrefix(runID, o.runID)) {
			err = errors.Join(err, pod.Control(name).Remove(ctx))
		}
	}
	return err
}
