package database

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/cluster/pace"
)

// admission decides once per start whether the agent may capture, so that a restored backup leaves the live agent's slots
// and publications alone. The decision covers all databases, because a backup knows nothing about those created later.
// An agent that may not capture also runs no policies, and sends neither notices nor audit entries.
type admission struct {
	o         *Options
	databases func() []*Database
	writable  atomic.Bool // see origin.mayWrite
	owner     atomic.Bool // see origin.Owner

	mu       sync.Mutex
	origin   origin
	admitted bool
	replies  map[string]time.Time // by slot, when its reader last reported to the primary
}

func (a *admission) open() (err error) {
	a.origin, err = openOrigin(a.o.Settings, a.o.Log)
	a.owner.Store(a.origin.Owner)
	a.writable.Store(a.origin.mayWrite(a.o.Settings))
	return err
}

// admit implements ingest.Options.Admit. It reads all slots through the caller's database, because others may be closed.
func (a *admission) admit(ctx context.Context, caller string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.refusal(); err != nil || a.admitted {
		return err
	}
	claim, err := ownClaim(a.o.Settings)
	if err != nil {
		return err
	}

	next := a.origin
	if isTakeover := claim.Epoch > next.Epoch; !isTakeover {
		if next.Conflict, err = a.findConflict(ctx, caller); err != nil {
			return err
		}
	}
	next.Epoch = claim.Epoch
	next.Owner = next.Conflict == ""
	if !next.Owner {
		next.Code = newCode()
	}

	if next != a.origin {
		next.save(a.o.Settings, a.o.Log)
	}
	a.origin = next
	a.admitted = next.Owner
	a.owner.Store(next.Owner)
	a.writable.Store(next.Owner)
	return a.refusal()
}

func (a *admission) refusal() error {
	if a.o.Settings.Source.Paused {
		return &ingest.RefusedError{Reason: "source.paused is set, so the history is open only for reading; to capture, " +
			"restart without it"}
	}
	if a.origin.Conflict != "" {
		return &ingest.RefusedError{Reason: fmt.Sprintf("the data directory seems to be a restored backup, and is open only "+
			"for reading: %s; to capture here instead, stop that agent permanently and restart this one with "+
			"source.take-slot: %s", a.origin.Conflict, a.origin.Code)}
	}
	return nil
}

// findConflict describes how another agent has used one of the slots, or returns "" if none has.
func (a *admission) findConflict(ctx context.Context, caller string) (string, error) {
	for _, d := range a.databases() {
		if conflict, err := a.examineSlot(ctx, d, caller); err != nil || conflict != "" {
			return conflict, err
		}
	}
	return "", nil
}

func (a *admission) examineSlot(ctx context.Context, d *Database, caller string) (conflict string, err error) {
	if a.origin.Owner && !hasPosition(d) { // a new history; ingest reports a slot that is in use
		return "", nil
	}
	o, err := CaptureOptions(a.o.Settings, d.Name)
	if err != nil {
		return "", err
	}
	o.DSN = conninfo.With(o.DSN, "dbname", caller)
	via, err := capture.New(o)
	if err != nil {
		return "", err
	}
	defer via.Close(context.WithoutCancel(ctx))

	slot, unused, err := ingest.OrphanSlot(ctx, d.Shadow, via)
	if err != nil || unused || slot.Database != d.Name { // ingest never touches the slot of another database
		return "", err
	}

	// Patroni creates a slot before its database is added. The slots of the other databases reveal another agent.
	isAdded := !hasPosition(d) && slices.ContainsFunc(a.databases(), hasPosition)
	if isAdded && !slot.Active {
		return "", nil
	}

	// The original directory recovers from a slot that has moved, as after a failover or an interrupted replacement.
	moved := !slot.Active || slot.Confirmed > d.Ingest.Received()
	if moved && !a.origin.Owner {
		return fmt.Sprintf("another agent has used replication slot %q", via.Slot()), nil
	}
	if !slot.Active {
		return "", nil
	}
	return a.examineReader(ctx, via)
}

func hasPosition(d *Database) bool { return d.Ingest.Received() != 0 }

// examineReader fails until an active slot's reader proves to be alive. It may be this agent's own connection from
// before a crash, which the primary ends after wal_sender_timeout.
func (a *admission) examineReader(ctx context.Context, via *capture.Source) (conflict string, err error) {
	reply, err := via.LastReply(ctx)
	if err != nil {
		return "", err
	}
	previous := a.replies[via.Slot()]
	a.replies[via.Slot()] = reply
	if !previous.IsZero() && reply.After(previous) {
		return fmt.Sprintf("another agent was reading replication slot %q", via.Slot()), nil
	}
	return "", fmt.Errorf("replication slot %q: another process uses it, perhaps a second agent", via.Slot())
}

// waitWritable returns false if ctx ends first.
func (a *admission) waitWritable(ctx context.Context) bool {
	for range pace.Every(ctx, time.Second) {
		if a.writable.Load() {
			return true
		}
	}
	return false
}

// ReadOnly reports whether the data directory may be a copy, whose slots, objects and pods belong to another agent.
func (ds *Set) ReadOnly() bool { return !ds.admission.writable.Load() }

// MayBeCopy is like ReadOnly, but false for an original with source.paused, and for an observer, which examines no slots.
func (ds *Set) MayBeCopy() bool { return !ds.admission.owner.Load() && !ds.o.Group.Observer() }
