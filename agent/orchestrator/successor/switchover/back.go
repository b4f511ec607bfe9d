package switchover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/sql/sqlerr"
)

const (
	undecided = 2 * time.Minute // how long a direction is tried before Execute and Recover say that they got nowhere
	stopping  = 5 * time.Second // how long a stop that hangs may still take before the server is killed
)

// back makes the old primary go on as if nothing had been. It returns why there was no switch.
func (w *work) back(ctx context.Context, why error) error {
	s := w.s
	s.o.Log.Warn("the switch is given up; the old primary goes on", "successor", w.j.Plan.Name, "reason", why)
	trying, cancel := context.WithTimeoutCause(ctx, undecided, errors.New("it could not be started in time"))
	defer cancel()
	ours, err := w.claimed()
	if err != nil {
		return fmt.Errorf("%w: look at the old primary: %w", ErrUndecided, err)
	}
	restart := false
	if ours {
		promoted, unknown := w.promoted(trying)
		if unknown != nil {
			return unknown
		}
		if promoted {
			return w.leave(trying)
		}
		if restart, err = w.leaveAddress(trying); err == nil {
			err = w.revive(trying)
		}
	}
	if err != nil {
		s.o.Log.Error("the old primary does not run and is started again", "directory", w.old.Dir(), "error", err)
		return fmt.Errorf("%w: start the old primary again: %w", ErrUndecided, err)
	}
	s.between(false)
	reason := sqlerr.From(why)
	text := "there was no switch, and the old primary goes on: " + oneLine(reason.Message)
	if reason.Hint != "" {
		text += ". " + oneLine(reason.Hint)
	}
	if err := w.releaseClients(ctx); err != nil {
		text += "; " + err.Error()
	}
	if restart {
		if err := w.new.Control().Start(ctx); err != nil { // its keeper starts or rebuilds it later
			s.o.Log.Warn("the successor could not be started again", "error", err)
		}
	}
	if w.new != nil {
		if err := w.new.Abandon(); err != nil {
			return fmt.Errorf("%w: %w", ErrUndecided, err)
		}
	}
	return w.giveUp(text)
}

// promoted says that the successor has become a primary, by us or by a person who found none. It may have stopped since.
// Once we may have promoted it, it is undecided while its control file cannot be read: it may have the last writes.
func (w *work) promoted(ctx context.Context) (bool, error) {
	if w.new == nil {
		return false, nil
	}
	f, err := readControlFile(ctx, w.new.Control())
	if err != nil && w.j.Promoting {
		return false, fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	return err == nil && !f.standby(), nil
}

// leave ends a switch in whose middle somebody else has promoted the successor. The old primary stays as it is, but must
// not start as a primary with its host.
func (w *work) leave(ctx context.Context) error {
	c := w.new.Control()
	now, err := c.ReadFile(autoConf)
	if err == nil && string(now) == w.j.After+closed {
		err = errors.Join(c.WriteFile(autoConf, []byte(w.j.After)), c.Reload())
	}
	if !w.old.Running() {
		err = errors.Join(err, w.makeStandby())
	}
	if err = errors.Join(err, w.new.TookOver()); err != nil {
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	w.s.between(false)
	text := "somebody else has promoted the successor, and the old primary is left as it is"
	if err := w.releaseClients(ctx); err != nil {
		text += "; " + err.Error()
	}
	return w.giveUp(text)
}

// giveUp ends a switch that there was not. A next start that does not read this does the same again.
func (w *work) giveUp(why string) error {
	if err := w.s.write(w.j, func(j *journal) { j.Promoting, j.Ended, j.Failed = false, true, why }); err != nil {
		w.s.o.Log.Warn("the end of a switch could not be noted", "error", err)
	}
	w.release()
	return w.j.failure()
}

// leaveAddress gives the successor its own settings back. If it had, or was to get, the old primary's address, it has
// stopped and must be started again.
func (w *work) leaveAddress(ctx context.Context) (restart bool, err error) {
	if w.new == nil {
		return false, nil
	}
	c := w.new.Control()
	now, err := c.ReadFile(autoConf)
	if err != nil || string(now) == w.j.Before {
		return false, err
	}
	if w.j.Plan.TakeAddress {
		if err := end(ctx, c); err != nil {
			return false, err
		}
	}
	if err := c.WriteFile(autoConf, []byte(w.j.Before)); err != nil {
		return false, err
	}
	return w.j.Plan.TakeAddress, c.Reload()
}

// end stops a server cleanly, or kills it where that takes too long.
func end(ctx context.Context, c *postgres.Control) error {
	ctx, cancel := context.WithTimeout(ctx, stopping)
	defer cancel()
	if err := c.Stop(ctx); err == nil {
		return nil
	}
	return c.Kill()
}

// revive makes the old primary accept clients again, whatever was begun: nothing, a stop that goes on or hangs, or a
// stop that is done.
func (w *work) revive(ctx context.Context) error {
	var last error
	for {
		if err := w.makePrimary(); err != nil {
			return err
		}
		switch status := w.old.Status(); status {
		case "ready", "standby", "stopping": // one that takes reads as a standby is ready too
			var f controlFile
			if f, last = readControlFile(ctx, w.old); last != nil {
				break
			}
			if status == "ready" && !f.standby() {
				return nil
			}
			last = end(ctx, w.old)
		case "":
			last = w.startOld(ctx)
		}
		if ctx.Err() != nil {
			return errors.Join(context.Cause(ctx), last)
		}
		if last != nil {
			w.s.o.Log.Error("the old primary does not start; trying again", "error", last)
		}
		_ = sleep(ctx, 200*time.Millisecond)
	}
}

// startOld starts the old primary as it was started before, or as the user says.
func (w *work) startOld(ctx context.Context) error {
	if command := w.s.startCommand(&w.j.Old); command != "" {
		return run(ctx, command)
	}
	return w.old.StartAgain(ctx, w.j.Old.Log)
}

func removeDurably(path string) error {
	err := os.Remove(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return errors.Join(err, syncPath(filepath.Dir(path)))
}
