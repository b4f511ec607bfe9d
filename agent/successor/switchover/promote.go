package switchover

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/cluster/pace"
)

// forward has the successor promoted, and redirects the clients. Each step can be repeated after a crash.
func (w *attempt) forward(ctx context.Context) (string, error) {
	s := w.s
	s.setNoPrimary(true)
	var conn *pgx.Conn // to the new primary, if it is on this host
	var err error
	if w.j.coordinates() {
		err = w.awaitTakeOver(ctx)
	} else if conn, err = w.takeOver(ctx); conn != nil {
		defer conn.Close(context.WithoutCancel(ctx))
	}
	if err != nil {
		return "", err
	}

	s.setNoPrimary(false)
	if w.j.Opened.IsZero() {
		if err := s.write(w.j, func(j *journal) { j.Opened = time.Now() }); err != nil {
			s.o.Log.Warn("could not write the switchover journal", "error", err)
		}
	}

	pause := w.j.Opened.Sub(w.j.Stopped).Round(time.Millisecond)
	s.o.Log.Info("the successor is the primary now", "successor", w.j.Plan.Name, "pause", pause)
	s.enter("lead")
	notes := []error{w.redirectClients(ctx), w.s.releaseClients(ctx)}
	if w.new != nil {
		notes = append(notes, w.new.MarkPromoted())
	}
	if !w.j.Incoming {
		s.enter("follow")
		notes = append(notes, w.follow(ctx, conn))
	}

	receipt := fmt.Sprintf("%s is the primary; the old one stopped %s before", w.j.Plan.Name, pause)
	for _, err := range notes {
		if err != nil {
			s.o.Log.Error("manual action is needed after the switchover", "error", err)
			receipt += "; " + oneLine(err.Error())
		}
	}

	s.enter("end")
	if err := s.write(w.j, func(j *journal) { j.Ended, j.Receipt, j.Failed = true, receipt, "" }); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	w.end("is complete", receipt)
	return receipt, nil
}

// takeOver promotes the successor, creates its slots and lets clients write. It may return a connection with an error.
func (w *attempt) takeOver(ctx context.Context) (*pgx.Conn, error) {
	trying, cancel := context.WithTimeoutCause(ctx, retryTimeout, errors.New("it was not promoted in time"))
	defer cancel()
	w.s.enter("promote")
	conn, err := w.promote(trying)
	if err != nil {
		return nil, w.rollBackPromotion(ctx, err)
	}
	w.s.enter("slots")
	if !w.j.Handed {
		w.handOver(trying, conn)
	}
	w.s.enter("open")
	if err = w.allowWrites(trying, conn); err == nil {
		w.j.Minimums, err = postgres.ReadStandbyMinimums(trying, conn)
	}
	if err != nil {
		return conn, fmt.Errorf("%w: let clients write: %w", ErrUndecided, err)
	}
	return conn, nil
}

// newAddress returns the address at which the successor listened before the switchover.
func (w *attempt) newAddress() (host string, port int) {
	if w.j.Port == 0 {
		return w.new.Address()
	}
	return w.j.Host, w.j.Port
}

// promote promotes the successor, restarting it if necessary, and retries until ctx ends.
func (w *attempt) promote(ctx context.Context) (*pgx.Conn, error) {
	for {
		conn, err := w.promoteOnce(ctx)
		if err == nil {
			return conn, nil
		}
		if !pace.Sleep(ctx, 50*time.Millisecond) {
			return nil, errors.Join(context.Cause(ctx), err)
		}
	}
}

func (w *attempt) promoteOnce(ctx context.Context) (*pgx.Conn, error) {
	c := w.new.Control()
	if err := c.Start(ctx); err != nil { // no effect if it is running
		return nil, err
	}
	conn, err := w.connectNew(ctx, w.s.database())
	if err != nil {
		return nil, err
	}

	for asked, standby := false, true; ; asked = true {
		if err = conn.QueryRow(ctx, "SELECT pg_is_in_recovery()").Scan(&standby); err == nil && !standby {
			return conn, nil
		}
		if err == nil && !asked {
			_, err = c.Command(ctx, "pg_ctl", "promote", "--no-wait", "--silent", "--pgdata="+c.Dir()).Output()
		}
		if err == nil && !pace.Sleep(ctx, pollEvery) {
			err = context.Cause(ctx)
		}
		if err != nil {
			_ = conn.Close(context.WithoutCancel(ctx))
			return nil, fmt.Errorf("promote the successor: %w", err)
		}
	}
}

// rollBackPromotion rolls back after a failed promotion, provided that the successor never accepted a write.
func (w *attempt) rollBackPromotion(ctx context.Context, why error) error {
	c := w.new.Control()
	promoted, err := w.promoted(ctx)
	if err != nil {
		return err
	}
	if promoted { // promoted but unreachable, perhaps out of connections; at least let clients write
		return fmt.Errorf("%w: %w", ErrUndecided, errors.Join(why, w.letWrite()))
	}
	if w.j.Incoming { // the decision is final
		return w.wait("Promotion failed", "The promotion is decided, but the successor cannot be promoted. See its server log.", why)
	}
	if err := c.Kill(); err != nil {
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	}

	f, err := c.ControlFile(ctx)
	if err != nil || !f.Standby() {
		return fmt.Errorf("%w: %w", ErrUndecided, errors.Join(why, err))
	}
	if err := c.WriteFile(postgres.StandbySignal, nil); err != nil { // a promotion may have begun
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	if err := w.s.write(w.j, func(j *journal) { j.Promoting = false }); err != nil {
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	return w.rollBack(ctx, why)
}

// allowWrites allows writes and waits until new sessions see the change: the postmaster reloads its settings before it
// signals the sessions. It uses the existing session, because clients may have taken all connections. It checks the
// reload time because the agent's own role may be read-only.
func (w *attempt) allowWrites(ctx context.Context, conn *pgx.Conn) error {
	const loaded = "SELECT pg_conf_load_time()::text"
	var before string
	if err := conn.QueryRow(ctx, loaded).Scan(&before); err != nil {
		return err
	}
	if err := w.letWrite(); err != nil {
		return err
	}
	for now := before; now == before; {
		if !pace.Sleep(ctx, pollEvery) {
			return context.Cause(ctx)
		}
		if err := conn.QueryRow(ctx, loaded).Scan(&now); err != nil {
			return err
		}
	}
	return nil
}

func (w *attempt) letWrite() error {
	c := w.new.Control()
	if err := c.WriteFile(autoConf, []byte(w.j.After)); err != nil {
		return err
	}
	return c.Reload()
}

func (w *attempt) redirectClients(ctx context.Context) (err error) {
	if w.s.o.Clients == "" {
		return nil
	}
	host, port := w.newAddress()
	if w.j.Plan.TakeAddress {
		host, port = w.j.Old.address()
	}
	const tries = 3
	for range tries {
		within, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("it took longer than a minute"))
		err = run(within, w.s.o.Clients, "HOST="+host, "PORT="+strconv.Itoa(port))
		cancel()
		if err == nil {
			return nil
		}
		pace.Sleep(ctx, 200*time.Millisecond)
	}
	return fmt.Errorf("clients were not redirected to %s, because the command in successor.clients failed: %w", formatAddress(host, port), err)
}
