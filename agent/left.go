package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"foreshadow/agent/config"
	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
)

// leftSlots looks after the replication slots of databases that are not captured any more: PostgreSQL keeps its log for
// a slot until somebody drops it. It drops only one that has fed the shadow and delivered nothing else since: another
// agent may have taken the name.
type leftSlots struct {
	settings *config.Settings
	log      *slog.Logger
	unlisted []string // databases whose slots are still to be looked at, of those that the settings do not name any more
}

// unlisted are databases whose history is kept, but which the settings do not name any more.
func unlisted(s *config.Settings) []string {
	if s.Source.All() {
		return nil
	}
	return slices.DeleteFunc(keptNames(s), func(name string) bool { return slices.Contains(s.Source.Names(), name) })
}

// whyLeft says why a database is not captured.
func whyLeft(f *mirror.Found, name string) string {
	if why := f.Closed[name]; why != "" {
		return why
	}
	return "the primary has no database of this name"
}

// over is the slot of a database, read over another one that the agent may connect to.
func (l *leftSlots) over(f *mirror.Found, name string) (*capture.Source, error) {
	o, err := CaptureOptions(l.settings, name)
	if err != nil {
		return nil, err
	}
	over := l.settings.Source.Database()
	if f != nil {
		over = cmp.Or(append(slices.Clone(f.Open), "postgres")...)
	}
	o.DSN = conninfo.With(o.DSN, "dbname", over)
	return capture.New(o)
}

// lookAfter drops the slot of a database that the primary has no longer, which it can only have after a change of its
// name, and of a closed one once it keeps more log than source.wal-budget.
func (l *leftSlots) lookAfter(ctx context.Context, d *database, f *mirror.Found) {
	gone, then := !f.Has(d.name), "capture goes on once the agent may connect"
	if gone {
		then = "its history can be read"
	}
	var retained int64
	var warning string
	budget, _ := config.ParseSize(l.settings.Source.WALBudget) // openCapture has refused what is no size
	if !d.freed {
		slot, remains, err := l.free(ctx, d.name, d.shadow, f, func(s capture.SlotState) bool {
			return gone || budget > 0 && s.Retained > budget
		})
		if err != nil && ctx.Err() == nil {
			l.log.Warn("the replication slot of a database that is not followed cannot be looked at; trying again",
				"database", d.name, "error", err)
		}
		if d.freed, retained = err == nil && !slot.Exists, slot.Retained; gone || retained > budget/2 {
			warning = remains
		}
	}
	d.ingest.Left("not captured: "+whyLeft(f, d.name)+"; "+then, warning, retained)
}

// free drops the slot of a shadow's database if it is surely that and due says so. It returns what is left of the slot,
// and a warning if that may keep log for nobody.
func (l *leftSlots) free(
	ctx context.Context, name string, db *shadow.DB, f *mirror.Found, due func(capture.SlotState) bool,
) (slot capture.SlotState, warning string, err error) {
	via, err := l.over(f, name)
	if err != nil {
		return slot, "", err
	}
	defer via.Close(context.WithoutCancel(ctx))
	slot, own, err := ingest.LeftSlot(ctx, db, via)
	if err != nil || !slot.Exists {
		return slot, "", err
	}
	if own && due(slot) {
		if err := via.DropSlot(ctx); err != nil {
			return slot, "", err
		}
		l.log.Warn("dropped the replication slot of a database that is not followed, so that the primary keeps no log for it",
			"database", name, "slot", via.Slot(), "retained_bytes", slot.Retained)
		return capture.SlotState{}, "", nil
	}
	doubt := "meanwhile; to give it up"
	if !own {
		doubt = "and may be another agent's; if not"
	}
	return slot, fmt.Sprintf("replication slot %q retains %d MB of WAL %s: SELECT pg_drop_replication_slot('%s')",
		via.Slot(), slot.Retained>>20, doubt, via.Slot()), nil
}

// freeUnlisted drops the slots of unlisted databases. Those that could not be looked at are left for the next time.
func (l *leftSlots) freeUnlisted(ctx context.Context, f *mirror.Found) {
	l.unlisted = slices.DeleteFunc(l.unlisted, func(name string) bool {
		err := l.freeUnlistedSlot(ctx, f, name)
		if err != nil && ctx.Err() == nil {
			l.log.Warn("the replication slot of a database that the settings do not name cannot be looked at; trying again",
				"database", name, "error", err)
		}
		return err == nil
	})
}

func (l *leftSlots) freeUnlistedSlot(ctx context.Context, f *mirror.Found, name string) (err error) {
	via, err := l.over(f, name)
	if err != nil {
		return err
	}
	defer via.Close(context.WithoutCancel(ctx))
	slot, err := via.SlotState(ctx)
	if foreign := (*capture.ForeignSlot)(nil); err != nil && !errors.As(err, &foreign) {
		return err
	}
	if !slot.Exists { // opening the shadow takes longer
		return nil
	}
	options, err := shadowOptions(l.settings, folder(l.settings, name), l.log)
	if err != nil {
		return err
	}
	db, err := shadow.Open(ctx, options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	_, warning, err := l.free(ctx, name, db, f, func(capture.SlotState) bool { return true })
	if warning != "" {
		l.log.Warn("the primary keeps log for a database that the settings do not name", "database", name,
			"remedy", warning)
	}
	return err
}
