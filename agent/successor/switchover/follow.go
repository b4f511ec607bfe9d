package switchover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/successor"
	"foreshadow/cluster/pace"
)

// follow makes the old primary a standby of the new one. Its WAL ends exactly where the new timeline begins, so
// pg_rewind is not needed.
func (w *attempt) follow(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("it does not stream after a minute"))
	defer cancel()
	f := Follower{Of: w.j.Plan.Name, Dir: w.j.Old.Dir, BinDir: w.j.Old.BinDir, OSUser: w.j.Old.OSUser, Slot: successor.FollowerSlot}
	f.Host, f.Port = w.j.Old.address()
	if w.j.Plan.TakeAddress {
		f.Host, f.Port = w.newAddress()
	}
	if cfg, err := conninfo.Parse(w.s.o.DSN); err == nil && strings.HasPrefix(w.old.host(cfg), "/") {
		f.Host = w.old.host(cfg) // its pg_hba.conf may admit the agent only on the socket
	}

	err := w.convert(ctx, &f)
	if err == nil {
		err = w.old.start(ctx)
		if w.old.Running() { // a service manager may have been faster
			err = nil
		}
	}
	if err == nil && conn == nil {
		if conn, err = w.connectNew(ctx, w.s.database()); err == nil {
			defer conn.Close(context.WithoutCancel(ctx))
		}
	}

	for streams := false; err == nil && !streams; {
		err = conn.QueryRow(ctx, "SELECT active FROM pg_replication_slots WHERE slot_name = $1", successor.FollowerSlot).Scan(&streams)
		if err == nil && !streams && !pace.Sleep(ctx, 20*time.Millisecond) {
			err = context.Cause(ctx)
		}
	}
	if err != nil {
		err = fmt.Errorf("the old primary in %s does not follow the new one: %w", f.Dir, err)
	}
	return errors.Join(err, w.s.o.Follow(f))
}

// convert configures the old primary as a standby, and removes the slots that would retain WAL forever.
func (w *attempt) convert(ctx context.Context, f *Follower) error {
	if err := w.configureFollower(f); err != nil { // before the stop, after which a service manager may restart it at once
		return err
	}
	if w.old.Running() { // a service manager may have started it as a standby
		if err := w.old.shutDown(ctx); err != nil {
			return err
		}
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

	if w.old.Running() { // it was restarted meanwhile, and may have loaded the slots
		return w.old.shutDown(ctx)
	}
	return nil
}

func (w *attempt) configureFollower(f *Follower) error {
	if err := w.old.makeStandby(); err != nil {
		return err
	}
	conninfo, err := w.conninfo(f)
	if err != nil {
		return err
	}

	set := map[string]string{"primary_conninfo": conninfo, "primary_slot_name": f.Slot, "hot_standby": "on"}
	maps.Copy(set, w.j.Minimums)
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
	host, port := w.newAddress()
	if w.j.Plan.TakeAddress {
		host, port = w.old.host(cfg), w.j.Old.Port
	}

	dsn := conninfo.With(conninfo.WithoutPassword(w.s.o.DSN), "host", host, "port", strconv.Itoa(port),
		"application_name", successor.FollowerSlot, "target_session_attrs", "any")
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

// host returns the only host in the connection string that has the old primary's port, or else its listen address.
func (p oldPrimary) host(cfg *pgx.ConnConfig) string {
	host := cfg.Host
	for _, f := range cfg.Fallbacks {
		if f.Host != cfg.Host && f.Port == cfg.Port {
			host, _ = p.j.Old.address()
		} else if int(cfg.Port) != p.j.Old.Port && int(f.Port) == p.j.Old.Port {
			return f.Host
		}
	}
	return host
}
