package switchover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/pace"
)

// forward promotes the successor and redirects the clients. Each step can be repeated after a crash.
func (w *attempt) forward(ctx context.Context) (string, error) {
	s := w.s
	s.setNoPrimary(true)
	trying, cancel := context.WithTimeoutCause(ctx, retryTimeout, errors.New("it was not promoted in time"))
	defer cancel()
	s.enter("promote")
	conn, err := w.promote(trying)
	if err != nil {
		return "", w.rollBackPromotion(ctx, err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if s.enter("slots"); !w.j.Handed {
		w.handOver(trying, conn)
	}
	s.enter("open")
	if err := w.allowWrites(trying, conn); err != nil {
		return "", fmt.Errorf("%w: let clients write: %w", ErrUndecided, err)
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
	notes := []error{w.redirectClients(ctx), w.releaseClients(ctx), w.new.MarkPromoted()}
	s.enter("follow")
	notes = append(notes, w.follow(ctx, conn))
	receipt := fmt.Sprintf("%s is the primary; the old one stopped %s before", w.j.Plan.Name, pause)
	for _, err := range notes {
		if err != nil {
			s.o.Log.Error("manual action is needed after the switchover", "error", err)
			receipt += "; " + oneLine(err.Error())
		}
	}
	s.enter("end")
	if err := s.write(w.j, func(j *journal) { j.Ended, j.Receipt = true, receipt }); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	w.release()
	return receipt, nil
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
	host, port := w.new.Address()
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

// followerSlot is the old primary's slot on the new primary.
const followerSlot = "foreshadow_previous"

// follow makes the old primary a standby of the new one. Its WAL ends exactly where the new timeline begins, so
// pg_rewind is not needed.
func (w *attempt) follow(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("it does not stream after a minute"))
	defer cancel()
	f := Follower{Of: w.j.Plan.Name, Dir: w.j.Old.Dir, BinDir: w.j.Old.BinDir, OSUser: w.j.Old.OSUser, Slot: followerSlot}
	if f.Host, f.Port = w.j.Old.address(); w.j.Plan.TakeAddress {
		f.Host, f.Port = w.new.Address()
	}
	if cfg, err := conninfo.Parse(w.s.o.DSN); err == nil && strings.HasPrefix(w.host(cfg), "/") {
		f.Host = w.host(cfg) // its pg_hba.conf may admit the agent only on the socket
	}
	err := w.convert(ctx, conn, &f)
	if err == nil {
		err = w.startOld(ctx)
	}
	for streams := false; err == nil && !streams; {
		err = conn.QueryRow(ctx, "SELECT active FROM pg_replication_slots WHERE slot_name = $1", followerSlot).Scan(&streams)
		if err == nil && !streams && !pace.Sleep(ctx, 20*time.Millisecond) {
			err = context.Cause(ctx)
		}
	}
	if err != nil {
		err = fmt.Errorf("the old primary in %s does not follow the new one: %w", f.Dir, err)
	}
	return errors.Join(err, w.s.o.Follow(f))
}

// convert configures a stopped primary as a standby, and removes the slots that would retain WAL forever.
func (w *attempt) convert(ctx context.Context, conn *pgx.Conn, f *Follower) error {
	if w.old.Running() { // a service manager may have started it as a standby
		if err := w.stopOld(ctx); err != nil {
			return err
		}
	}
	if err := w.old.makeStandby(); err != nil {
		return err
	}
	if err := w.old.AllowTablespaces(false); err != nil {
		return err
	}
	slots, err := os.ReadDir(filepath.Join(w.old.Dir(), "pg_replslot"))
	if err != nil {
		return err
	}
	for _, slot := range slots {
		if w.j.Plan.TakeAddress || !slices.Contains(w.j.Standbys, slot.Name()) {
			if err := os.RemoveAll(filepath.Join(w.old.Dir(), "pg_replslot", slot.Name())); err != nil {
				return err
			}
		}
	}
	conninfo, err := w.conninfo(f)
	if err != nil {
		return err
	}
	set, err := postgres.ReadStandbyMinimums(ctx, conn)
	if err != nil {
		return err
	}
	set["primary_conninfo"], set["primary_slot_name"], set["hot_standby"] = conninfo, f.Slot, "on"
	if w.j.Plan.TakeAddress {
		set["port"] = strconv.Itoa(f.Port)
		if strings.HasPrefix(f.Host, "/") {
			set["unix_socket_directories"] = mergeDirs(w.j.Old.Sockets, f.Host)
		} else {
			set["listen_addresses"] = f.Host
		}
	}
	text, err := w.old.ReadFile(autoConf)
	if err != nil {
		return err
	}
	after, err := withSettings(string(text), set)
	if err != nil {
		return err
	}
	return w.old.WriteFile(autoConf, []byte(after))
}

// conninfo returns the old primary's primary_conninfo: the agent's connection string with the new primary's current
// address.
func (w *attempt) conninfo(f *Follower) (string, error) {
	cfg, err := conninfo.Parse(w.s.o.DSN)
	if err != nil {
		return "", err
	}
	host, port := w.new.Address()
	if w.j.Plan.TakeAddress {
		host, port = w.host(cfg), w.j.Old.Port
	}
	dsn := conninfo.With(conninfo.WithoutPassword(w.s.o.DSN), "host", host, "port", strconv.Itoa(port),
		"application_name", followerSlot, "target_session_attrs", "any")
	if cfg.Password != "" {
		dir := filepath.Join(w.s.o.Dir, "follower")
		if err := w.old.MakeDir(dir); err != nil {
			return "", err
		}
		f.Pass = filepath.Join(dir, "pgpass")
		if err := w.old.WriteFile(f.Pass, conninfo.Pgpass(cfg.Password)); err != nil {
			return "", err
		}
		dsn = conninfo.With(dsn, "passfile", f.Pass)
	}
	return dsn, nil
}

// host returns the host in the agent's connection string that belongs to the old primary's port.
func (w *attempt) host(cfg *pgx.ConnConfig) string {
	for _, f := range cfg.Fallbacks {
		if int(cfg.Port) != w.j.Old.Port && int(f.Port) == w.j.Old.Port {
			return f.Host
		}
	}
	return cfg.Host
}
