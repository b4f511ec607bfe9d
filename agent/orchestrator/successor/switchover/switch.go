package switchover

import (
	"context"
	"errors"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

const stepTimeout = 10 * time.Second

type attempt struct {
	s   *Switcher
	j   *journal
	old oldPrimary
	new Standby
}

// Execute performs a switchover, at most once per request. After any error other than ErrUndecided, the old primary
// remains the primary.
func (s *Switcher) Execute(ctx context.Context, r state.Request) (receipt string, err error) {
	s.working.Lock()
	defer s.working.Unlock()
	plan, err := ParsePlan(r.Plan)
	if err != nil {
		return "", err
	}
	if plan.Manager != "" {
		return s.executePatroni(ctx, plan)
	}
	if s.journal != nil && s.journal.Request == r.ID {
		return s.finish(context.WithoutCancel(ctx))
	}
	if s.journal != nil && !s.journal.Ended {
		return "", sqlerr.New(sqlerr.ObjectInUse, "the switch of request %d has not ended", s.journal.Request)
	}
	limit, err := time.ParseDuration(plan.Limit)
	if err != nil {
		return "", err
	}
	w, conn, err := s.prepare(ctx, r.ID, plan)
	if err != nil {
		return "", err
	}
	limited, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %s", limit))
	defer cancel()
	err = w.replace(limited, conn)
	_ = conn.Close(context.WithoutCancel(ctx))
	if err != nil {
		if cause := context.Cause(limited); cause != nil {
			err = cause
		}
		return "", w.rollBack(context.WithoutCancel(ctx), err)
	}
	return w.forward(context.WithoutCancel(ctx)) // a shutdown of the agent must not interrupt this
}

// Recover finishes or rolls back a switchover that an earlier process began. Call it before anything else uses the
// primary, because there may be no primary until it returns. It needs no other agent.
func (s *Switcher) Recover(ctx context.Context) error {
	s.working.Lock()
	defer s.working.Unlock()
	if s.journal == nil {
		return nil
	}
	if s.journal.Ended {
		if old, err := s.journal.Old.control(); err == nil {
			(&attempt{s: s, j: s.journal, old: oldPrimary{old, s.journal}}).release()
		}
		return nil
	}
	_, err := s.finish(context.WithoutCancel(ctx))
	if s.journal.Ended { // Execute reports the outcome to the request
		return nil
	}
	return err
}

// finish completes the switchover in the journal, or returns its recorded outcome.
func (s *Switcher) finish(ctx context.Context) (string, error) {
	j := s.journal
	if j.Ended {
		return j.Receipt, j.failure()
	}
	old, err := j.Old.control()
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	w := &attempt{s: s, j: j, old: oldPrimary{old, j}}
	if w.new, err = s.o.Standby(j.Plan.Name); err != nil && j.Promoting { // the successor may hold the latest writes
		return "", fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	if err != nil { // the successor's disk is gone; a rollback does not need it
		w.new = nil
	}
	ours, err := w.old.claimed()
	if err == nil && ours && j.Promoting {
		promoted, err := w.promoted(ctx)
		if err != nil {
			return "", err
		}
		if promoted || w.old.fenced(ctx) == nil {
			return w.forward(ctx)
		}
	}
	return "", w.rollBack(ctx, errors.New("the agent stopped during the switchover"))
}

func (j *journal) failure() error {
	if j.Failed == "" {
		return nil
	}
	return sqlerr.New(sqlerr.ObjectNotInState, "%s", j.Failed)
}

// prepare checks all preconditions again. It has no side effects.
func (s *Switcher) prepare(ctx context.Context, request uint64, plan Plan) (*attempt, *pgx.Conn, error) {
	standby, err := s.o.Standby(plan.Name)
	if err != nil {
		return nil, nil, err
	}
	conn, err := connect(ctx, s.o.DSN)
	if err != nil {
		return nil, nil, fmt.Errorf("connect to the primary: %w", err)
	}
	w := &attempt{s: s, j: &journal{Request: request, Plan: plan}, new: standby}
	if err = w.compare(ctx, conn); err == nil {
		err = w.ready(ctx, conn)
	}
	if err == nil {
		err = w.remember(ctx, conn)
	}
	if err != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
		return nil, nil, err
	}
	return w, conn, nil
}

// compare rejects a plan that was approved for another primary or another address.
func (w *attempt) compare(ctx context.Context, conn *pgx.Conn) (err error) {
	if w.j.Old, err = findPrimary(ctx, conn); err != nil {
		return err
	}
	w.old.j = w.j
	if w.old.Control, err = w.j.Old.control(); err != nil {
		return err
	}
	if err := w.s.refuseUnit(&w.j.Old, os.Geteuid()); err != nil {
		return err
	}
	now := Plan{Name: w.j.Plan.Name}
	if err := now.identify(ctx, &w.j.Old, w.new); err != nil {
		return err
	}
	approved := &w.j.Plan
	if now.SystemID != approved.SystemID || now.Timeline != approved.Timeline || formatAddress(w.j.Old.address()) != approved.From {
		return otherPrimary(approved.Name)
	}
	return refuseManaged(ctx, conn, w.j.Old.Dir)
}

func otherPrimary(successor string) error {
	return sqlerr.New(sqlerr.ObjectNotInState, "the primary is not the one for which the switch was approved").
		WithHint("Ask for it again: SWITCH OVER TO %s.", quote.Ident(successor))
}

// ready waits for transient conditions to clear, such as an open transaction or a pending check. Clients are not
// blocked meanwhile.
func (w *attempt) ready(ctx context.Context, conn *pgx.Conn) error {
	for end := time.Now().Add(w.s.unready); ; {
		items, err := w.s.check(ctx, conn, w.j.Plan.Name, w.new.Slot())
		if err != nil {
			return err
		}
		i := slices.IndexFunc(items, func(i Item) bool { return !i.OK })
		if i < 0 {
			return nil
		}
		if time.Now().After(end) {
			return sqlerr.New(sqlerr.ObjectNotInState, "successor %q is not ready: %s: %s", w.j.Plan.Name, items[i].Name,
				items[i].Found).WithDetail("Needed: %s.", items[i].Needed)
		}
		if !pace.Sleep(ctx, 250*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}

// remember records the state that cannot be queried once the old primary has stopped.
func (w *attempt) remember(ctx context.Context, conn *pgx.Conn) error {
	successor, err := connect(ctx, w.new.DSN(w.s.database()))
	if err != nil {
		return fmt.Errorf("connect to the successor: %w", err)
	}
	defer successor.Close(context.WithoutCancel(ctx))
	w.j.Slots = w.s.o.Slots()
	var sockets string
	if err := successor.QueryRow(ctx, "SHOW unix_socket_directories").Scan(&sockets); err != nil {
		return err
	}
	const others = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary AND slot_name <> $1"
	if w.j.Standbys, err = catalog.Values[string](ctx, conn, others, w.new.Slot()); err != nil {
		return err
	}
	return w.planSettings(sockets)
}

// replace runs all steps before the promotion. Until it succeeds, the switchover can be rolled back.
func (w *attempt) replace(ctx context.Context, conn *pgx.Conn) error {
	for _, step := range []struct {
		name string
		do   func(context.Context, *pgx.Conn) error
	}{
		{"begin", w.begin}, {"checkpoint", w.checkpoint}, {"clients", w.holdClients}, {"stop", w.stop}, {"confirm", w.confirm},
		{"address", w.takeAddress}, {"fence", w.fence},
	} {
		w.s.enter(step.name)
		if err := step.do(ctx, conn); err != nil {
			return err
		}
	}
	return nil
}

// enter logs the start of a step. The timestamps show what clients waited for.
func (s *Switcher) enter(step string) {
	s.o.Log.Info("switching over", "step", step)
	s.at(step)
}

func oneLine(text string) string {
	text = strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " ")
	const longest = 300
	if len(text) > longest {
		text = strings.ToValidUTF8(text[:longest], "") + "..."
	}
	return text
}
