package successor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5/pgconn"
)

// Drop ends a successor's server and removes its files and its slot, after cancelling a build. It refuses one that has
// taken over: that is the primary.
func (k *Keeper) Drop(ctx context.Context, name string) error {
	s, err := k.lookup(name)
	if err != nil {
		return err
	}
	if err := k.Cancel(name); err == nil {
		if _ = k.await(ctx, s); ctx.Err() != nil {
			return ctx.Err()
		}
		if !k.Exists(name) { // the build has removed it
			return nil
		}
	}
	s.work.Lock()
	defer s.work.Unlock()
	if k.recordOf(s).State == Switching {
		return sqlerr.New(sqlerr.ObjectInUse, "successor %q is taking over", name).WithHint("Wait for the end of the switchover.")
	}
	_, end := k.opts.Track("drop", name)
	err = k.remove(ctx, s)
	end(err)
	return err
}

// Remove drops all successors, also those that have taken over, with their data. It is for a primary that is thrown away
// itself.
func (k *Keeper) Remove(ctx context.Context) error {
	var errs []error
	for _, s := range k.all() {
		if r := k.recordOf(s); k.owns(s) {
			_ = k.Cancel(r.Config.Name)
			_ = k.await(ctx, s)
			s.work.Lock()
			errs = append(errs, s.control.Quit(ctx), os.RemoveAll(k.socketDir(r.Config.Name)), os.RemoveAll(k.folder(r.Config.Name)))
			k.mu.Lock()
			delete(k.successors, r.Config.Name)
			k.mu.Unlock()
			s.work.Unlock()
		}
	}
	return errors.Join(errs...)
}

// Cancel cancels a running build. Its Create fails with 57014 and leaves nothing behind.
func (k *Keeper) Cancel(name string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	s, ok := k.successors[name]
	if !ok || s.cancel == nil {
		return sqlerr.New(sqlerr.ObjectNotInState, "successor %q is not being built", name)
	}
	s.cancel(sqlerr.New(sqlerr.QueryCanceled, "canceling build due to user request"))
	return nil
}

// remove leaves nothing of a successor. Where the primary cannot be asked to drop the slot, the record stays for Run to
// try again, and the name is free.
func (k *Keeper) remove(ctx context.Context, s *successor) error {
	name := s.record.Config.Name
	if err := k.clear(ctx, s); err != nil {
		if s.promoted() {
			return err
		}
		return errors.Join(err, k.update(s, func(r *record) { r.Dropped = true }))
	}
	if err := os.RemoveAll(k.folder(name)); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.successors[name] == s {
		delete(k.successors, name)
	}
	return nil
}

// promoted says that a successor's data are the primary's now, whoever promoted it: they must never be removed.
func (s *successor) promoted() bool { return s.record.Whole && s.primary() }

// primary says that a data directory which is complete is that of a primary.
func (s *successor) primary() bool {
	_, data := s.control.ReadFile("PG_VERSION")
	_, standby := s.control.ReadFile(standbySignal)
	return data == nil && errors.Is(standby, fs.ErrNotExist)
}

// clear ends a successor's server, or what an earlier process left of its build, and removes its data and its slot.
func (k *Keeper) clear(ctx context.Context, s *successor) error {
	c := s.record.Config
	if !k.owns(s) {
		return k.dropSlot(ctx, c.Burden.Slot)
	}
	if s.promoted() {
		return sqlerr.New(sqlerr.ObjectNotInState, "%q has taken over: it is the primary now", c.Name).
			WithHint("If nobody needs its data any more, stop it and remove %s by hand.", s.control.Dir())
	}
	if err := s.control.Quit(ctx); err != nil {
		return err
	}
	if err := k.update(s, func(r *record) { r.Whole = false }); err != nil {
		return err
	}
	postgres.EndInside(k.folder(c.Name))
	if err := errors.Join(os.RemoveAll(s.control.Dir()), os.RemoveAll(k.socketDir(c.Name))); err != nil {
		return fmt.Errorf("remove data of successor %q: %w", c.Name, err)
	}
	if !s.record.Slot && s.record.Follower == nil { // the switchover has made that of an old primary
		return nil
	}
	if err := k.dropSlot(ctx, c.Burden.Slot); err != nil {
		return err
	}
	return k.update(s, func(r *record) { r.Slot = false })
}

// dropSlot lets the primary remove the log that it keeps. A connection that still uses the slot is ended.
func (k *Keeper) dropSlot(ctx context.Context, slot string) error {
	conn, err := session(ctx, k.opts.DSN)
	if err != nil {
		return fmt.Errorf("drop slot %q: %w", slot, err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	for {
		_, err := conn.Exec(ctx, `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots
			WHERE slot_name = $1 AND slot_type = 'physical'`, slot)
		if pg := (*pgconn.PgError)(nil); !errors.As(err, &pg) || pg.Code != sqlerr.ObjectInUse {
			if err != nil {
				return fmt.Errorf("drop slot %q: %w", slot, err)
			}
			return nil
		}
		if _, err := conn.Exec(ctx, `SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots
			WHERE slot_name = $1 AND active`, slot); err != nil {
			return fmt.Errorf("drop slot %q: %w", slot, err)
		}
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
