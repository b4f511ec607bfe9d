package successor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// Drop cancels any build, stops the successor and removes its files and slot. It refuses to drop a successor that has
// become the primary.
func (k *Keeper) Drop(ctx context.Context, name string) error {
	s, err := k.registry.lookup(name)
	if err != nil {
		return err
	}
	if err := k.Cancel(name); err == nil {
		_ = k.registry.await(ctx, s)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !k.Exists(name) { // the canceled build removed it
			return nil
		}
	}
	s.work.Lock()
	defer s.work.Unlock()
	if k.registry.recordOf(s).State == Switching {
		return sqlerr.New(sqlerr.ObjectInUse, "successor %q is taking over", name).WithHint("Wait for the end of the switchover.")
	}
	_, end := k.opts.Track("drop", name)
	err = k.remove(ctx, s)
	end(err)
	return err
}

// Remove deletes all successors and their data, including promoted ones. Use it only when the primary itself is being
// discarded.
func (k *Keeper) Remove(ctx context.Context) error {
	var errs []error
	for _, s := range k.registry.all() {
		r := k.registry.recordOf(s)
		if s.owned() {
			_ = k.Cancel(r.Config.Name)
			_ = k.registry.await(ctx, s)
			s.work.Lock()
			errs = append(errs, s.control.Quit(ctx), os.RemoveAll(s.socketDir()), os.RemoveAll(s.dir))
			k.registry.forget(s)
			s.work.Unlock()
		}
	}
	return errors.Join(errs...)
}

// Cancel cancels a running build. The build's Create call cleans up and fails with 57014.
func (k *Keeper) Cancel(name string) error { return k.registry.cancel(name) }

// remove deletes a successor. If the slot cannot be dropped, the record is kept so that Run retries, but the name
// becomes available.
func (k *Keeper) remove(ctx context.Context, s *successor) error {
	if err := k.clear(ctx, s); err != nil {
		if s.promoted() {
			return err
		}
		return errors.Join(err, k.registry.update(s, func(r *record) { r.Dropped = true }))
	}
	if err := os.RemoveAll(s.dir); err != nil {
		return err
	}
	k.registry.forget(s)
	return nil
}

// promoted reports whether the successor has been promoted, by the agent or otherwise. Its data must then never be
// removed.
func (s *successor) promoted() bool { return s.record.Whole && s.primary() }

// primary reports whether a complete data directory belongs to a primary.
func (s *successor) primary() bool {
	_, data := s.control.ReadFile("PG_VERSION")
	_, standby := s.control.ReadFile(postgres.StandbySignal)
	return data == nil && errors.Is(standby, fs.ErrNotExist)
}

// clear stops a successor's server, or the leftover processes of a build, and removes its data and slot.
func (k *Keeper) clear(ctx context.Context, s *successor) error {
	c := s.record.Config
	if !s.owned() {
		return k.source.dropSlot(ctx, c.Burden.Slot)
	}
	if s.promoted() {
		return sqlerr.New(sqlerr.ObjectNotInState, "%q has taken over: it is the primary now", c.Name).
			WithHint("If its data is no longer needed, stop the server and remove %s manually.", s.control.Dir())
	}
	if err := s.control.Quit(ctx); err != nil {
		return err
	}

	if err := k.registry.update(s, func(r *record) { r.Whole = false }); err != nil {
		return err
	}
	postgres.KillProcessesIn(s.dir)
	if err := errors.Join(os.RemoveAll(s.control.Dir()), os.RemoveAll(s.socketDir())); err != nil {
		return fmt.Errorf("remove data of successor %q: %w", c.Name, err)
	}
	if !s.record.Slot && s.record.Follower == nil { // a former primary's slot was created by the switchover
		return nil
	}
	if err := k.source.dropSlot(ctx, c.Burden.Slot); err != nil {
		return err
	}
	return k.registry.update(s, func(r *record) { r.Slot = false })
}

// dropSlot drops a slot so that the primary can remove the retained WAL. It terminates any connection that uses the
// slot.
func (src source) dropSlot(ctx context.Context, slot string) error {
	conn, err := session(ctx, src.dsn)
	if err != nil {
		return fmt.Errorf("drop slot %q: %w", slot, err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	for range pace.Every(ctx, 50*time.Millisecond) {
		_, err := conn.Exec(ctx, `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots
			WHERE slot_name = $1 AND slot_type = 'physical'`, slot)
		if err == nil {
			return nil
		}
		if pg, ok := errors.AsType[*pgconn.PgError](err); ok && pg.Code == sqlerr.ObjectInUse {
			_, err = conn.Exec(ctx, `SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots
				WHERE slot_name = $1 AND active`, slot)
		}
		if err != nil {
			return fmt.Errorf("drop slot %q: %w", slot, err)
		}
	}
	return context.Cause(ctx)
}
