package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/config"
	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/cluster/pace"
)

// orphanSlots cleans up the replication slots of databases that are no longer captured, since they retain WAL until
// dropped. It drops a slot only if the slot fed this shadow and has not advanced since, because another agent may have
// reused the name.
type orphanSlots struct {
	settings *config.Settings
	log      *slog.Logger
	unlisted []string // databases removed from the settings whose slots are unchecked
}

// unlisted returns the databases that have a stored history but are no longer in the settings.
func unlisted(s *config.Settings) []string {
	if s.Source.All() {
		return nil
	}
	return slices.DeleteFunc(storedNames(s), func(name string) bool { return slices.Contains(s.Source.Names(), name) })
}

func inactiveReason(f *mirror.Found, name string) string {
	if why := f.Closed[name]; why != "" {
		return why
	}
	return "the primary has no database of this name"
}

// sourceFor returns a source for a database's slot that connects through another, accessible database.
func (l *orphanSlots) sourceFor(f *mirror.Found, name string) (*capture.Source, error) {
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

// check drops the slot of a database that no longer exists under its name (a slot survives only a rename). It drops
// the slot of a closed database once the retained WAL exceeds source.wal-budget.
func (l *orphanSlots) check(ctx context.Context, d *Database, f *mirror.Found) {
	gone, then := !f.Has(d.Name), "capture resumes once the agent may connect"
	if gone {
		then = "its history can be read"
	}
	var retained int64
	var warning string
	budget, _ := config.ParseSize(l.settings.Source.WALBudget) // validated by openCapture
	if !d.slotDropped {
		slot, remains, err := l.free(ctx, d.Name, d.Shadow, f, func(s capture.SlotState) bool {
			return gone || budget > 0 && s.Retained > budget
		})
		if err != nil && ctx.Err() == nil {
			l.log.Warn("could not check the replication slot of a database that is not followed; retrying",
				"database", d.Name, "error", err)
		}
		if d.slotDropped, retained = err == nil && !slot.Exists, slot.Retained; gone || retained > budget/2 {
			warning = remains
		}
	}
	d.Ingest.NoteUncaptured("not captured: "+inactiveReason(f, d.Name)+"; "+then, warning, retained)
}

// free drops a database's slot if it belongs to this shadow and due returns true. It returns the resulting slot state,
// and a warning if the slot still retains WAL.
func (l *orphanSlots) free(
	ctx context.Context, name string, db *shadow.DB, f *mirror.Found, due func(capture.SlotState) bool,
) (slot capture.SlotState, warning string, err error) {
	via, err := l.sourceFor(f, name)
	if err != nil {
		return slot, "", err
	}
	defer via.Close(context.WithoutCancel(ctx))
	slot, own, err := ingest.OrphanSlot(ctx, db, via)
	if err != nil || !slot.Exists {
		return slot, "", err
	}
	if own && due(slot) {
		if err := via.DropSlot(ctx); err != nil {
			return slot, "", err
		}
		l.log.Warn("dropped the replication slot of a database that is not followed, to release its WAL",
			"database", name, "slot", via.Slot(), "retained_bytes", slot.Retained)
		return capture.SlotState{}, "", nil
	}
	doubt := "in the meantime; to drop it"
	if !own {
		doubt = "and may be another agent's; if not"
	}
	return slot, fmt.Sprintf("replication slot %q retains %d MB of WAL %s: SELECT pg_drop_replication_slot('%s')",
		via.Slot(), slot.Retained>>20, doubt, via.Slot()), nil
}

// freeUnlisted drops the slots of unlisted databases. Failures are retried on the next call.
func (l *orphanSlots) freeUnlisted(ctx context.Context, f *mirror.Found) {
	l.unlisted = slices.DeleteFunc(l.unlisted, func(name string) bool {
		err := l.freeUnlistedSlot(ctx, f, name)
		if err != nil && ctx.Err() == nil {
			l.log.Warn("could not check the replication slot of a database removed from the settings; retrying",
				"database", name, "error", err)
		}
		return err == nil
	})
}

func (l *orphanSlots) freeUnlistedSlot(ctx context.Context, f *mirror.Found, name string) (err error) {
	via, err := l.sourceFor(f, name)
	if err != nil {
		return err
	}
	defer via.Close(context.WithoutCancel(ctx))
	slot, err := via.SlotState(ctx)
	if foreign := (*capture.ForeignSlot)(nil); err != nil && !errors.As(err, &foreign) {
		return err
	}
	if !slot.Exists { // avoid the cost of opening the shadow
		return nil
	}
	options, err := shadowOptions(l.settings, databaseDir(l.settings, name), l.log)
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
		l.log.Warn("the primary retains WAL for a database removed from the settings", "database", name,
			"remedy", warning)
	}
	return err
}

// DropSlots drops the replication slots of the captured databases. Run must have returned.
func (ds *Set) DropSlots(ctx context.Context) error {
	conn, err := Connect(ctx, ds.o.Settings, first(ds.o.Settings), conninfo.Settings{"application_name": "foreshadow"})
	if err != nil {
		return fmt.Errorf("drop the replication slots: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	for _, name := range ds.Captured() {
		slot := SlotName(ds.o.Settings, name)
		const drop = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1"
		for { // The primary may not have noticed yet that the slot's consumer has disconnected.
			_, err := conn.Exec(ctx, drop, slot)
			if e := (*pgconn.PgError)(nil); !errors.As(err, &e) || e.Code != "55006" {
				if err != nil {
					return fmt.Errorf("drop slot %q: %w", slot, err)
				}
				break
			}
			if !pace.Sleep(ctx, 100*time.Millisecond) {
				return fmt.Errorf("drop slot %q: %w", slot, err)
			}
		}
	}
	return nil
}
