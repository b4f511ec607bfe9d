package switchover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

const (
	retryTimeout = 2 * time.Minute // how long Execute and Recover try before they return ErrUndecided
	stopTimeout  = 5 * time.Second // how long a stop may take before the server is killed
)

// rollBack rolls the switchover back, so that the old primary continues as before. It returns the reason for the failure.
func (w *attempt) rollBack(ctx context.Context, why error) error {
	s := w.s
	s.o.Log.Warn("rolling back the switchover; the old primary remains the primary", "successor", w.j.Plan.Name, "reason", why)
	trying, cancel := context.WithTimeoutCause(ctx, retryTimeout, errors.New("it could not be started in time"))
	defer cancel()
	ours, err := w.old.claimed()
	if err != nil {
		return fmt.Errorf("%w: inspect the old primary: %w", ErrUndecided, err)
	}

	restart := false
	if ours || w.j.Incoming {
		promoted, unknown := w.promoted(trying)
		if unknown != nil {
			return unknown
		}
		if promoted {
			return w.acceptExternalPromotion(trying)
		}
		if restart, err = w.restoreSuccessorSettings(trying); err == nil && ours {
			err = w.old.restart(trying)
		}
	}
	if err != nil {
		return w.wait("Rollback failed", "The rollback is retried, and there may be no primary until it succeeds. See the "+
			"server log.", fmt.Errorf("start the old primary in %q again: %w", w.j.Old.Dir, err))
	}

	s.setNoPrimary(false)
	text := cmp.Or(w.j.Failed, failureText(why))
	if err := w.s.releaseClients(ctx); err != nil {
		text += "; " + err.Error()
	}
	if restart {
		if err := w.new.Control().Start(ctx); err != nil { // the keeper restarts or rebuilds it later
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

func failureText(why error) string {
	reason := sqlerr.From(why)
	text := "there was no switch, and the old primary goes on: " + oneLine(reason.Message)
	if reason.Hint != "" {
		text += ". " + oneLine(reason.Hint)
	}
	return text
}

// promoted reports whether the successor has been promoted, by the agent or manually, even if it has stopped since.
// Once promotion may have begun, an unreadable control file yields ErrUndecided, because the successor may hold the
// latest writes.
func (w *attempt) promoted(ctx context.Context) (bool, error) {
	if w.new == nil {
		return w.j.coordinates() && !w.j.Stopped.IsZero() && isPrimary(ctx, w.dsn(w.s.database())), nil
	}
	f, err := w.new.Control().ControlFile(ctx)
	if err != nil && w.j.Promoting {
		return false, fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	return err == nil && !f.Standby(), nil
}

// acceptExternalPromotion ends a switchover during which the successor was promoted externally. The old primary is left
// as it is, except that it must not start as a primary after a reboot.
func (w *attempt) acceptExternalPromotion(ctx context.Context) (err error) {
	if w.new != nil {
		var now []byte
		if now, err = w.new.Control().ReadFile(autoConf); err == nil && string(now) == w.j.After+readOnlySettings {
			err = w.letWrite()
		}
		err = errors.Join(err, w.new.MarkPromoted())
	}
	if !w.j.Incoming && !w.old.Running() {
		err = errors.Join(err, w.old.makeStandby())
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	return w.leave(ctx, "the successor was promoted externally, and the old primary is left as it is")
}

// leave ends a switchover in which a person has chosen the primary.
func (w *attempt) leave(ctx context.Context, text string) error {
	w.s.setNoPrimary(false)
	if err := w.s.releaseClients(ctx); err != nil {
		text += "; " + err.Error()
	}
	return w.giveUp(text)
}

// giveUp records a failed switchover. If the record is lost, the next start repeats the rollback.
func (w *attempt) giveUp(why string) error {
	if err := w.s.write(w.j, func(j *journal) { j.Promoting, j.Ended, j.Failed = false, true, why }); err != nil {
		w.s.o.Log.Warn("could not record the end of a switchover", "error", err)
	}
	w.end("has failed", why)
	return w.j.failure()
}

// end cleans up after the journal records the end. Between two agents, the request ended with the decision, so a notice
// reports the result.
func (w *attempt) end(outcome, text string) {
	w.old.release()
	if w.j.coordinates() || w.s.advised != "" {
		w.s.o.Notify(w.j.Plan.Name, fmt.Sprintf("The switchover of request %d %s", w.j.Request, outcome), text)
	}
	w.s.advised = ""
}

// restoreSuccessorSettings restores the successor's settings. If it was to take the old primary's address, it is
// stopped, and restart is true.
func (w *attempt) restoreSuccessorSettings(ctx context.Context) (restart bool, err error) {
	if w.new == nil {
		return false, nil
	}
	c := w.new.Control()
	now, err := c.ReadFile(autoConf)
	if err != nil || string(now) == w.j.Before {
		return false, err
	}
	if w.j.Plan.TakeAddress {
		if err := stopOrKill(ctx, c); err != nil {
			return false, err
		}
	}
	if err := c.WriteFile(autoConf, []byte(w.j.Before)); err != nil {
		return false, err
	}
	return w.j.Plan.TakeAddress, c.Reload()
}

func stopOrKill(ctx context.Context, c *postgres.Control) error {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	if err := c.Stop(ctx); err == nil {
		return nil
	}
	return c.Kill()
}

// restart makes the old primary accept clients again, whether it is running, stopping or stopped.
func (p oldPrimary) restart(ctx context.Context) error {
	var last error
	for {
		if err := p.makePrimary(); err != nil {
			return err
		}
		switch status := p.Status(); status {
		case "ready", "standby", "stopping": // a hot standby also reports "ready"
			var f postgres.ControlFile
			if f, last = p.ControlFile(ctx); last != nil {
				break
			}
			if status == "ready" && !f.Standby() {
				return nil
			}
			last = stopOrKill(ctx, p.Control)
		case "":
			last = p.start(ctx)
		}
		if ctx.Err() != nil {
			return errors.Join(context.Cause(ctx), last)
		}
		if last != nil {
			p.s.o.Log.Error("the old primary does not start; trying again", "error", last)
		}
		pace.Sleep(ctx, 200*time.Millisecond)
	}
}

// start starts the old primary with the configured command, or else with its previous options.
func (p oldPrimary) start(ctx context.Context) error {
	if command := p.s.startCommand(&p.j.Old); command != "" {
		return run(ctx, command)
	}
	return p.StartAgain(ctx, p.j.Old.Log)
}
