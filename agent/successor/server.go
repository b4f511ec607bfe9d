package successor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/machine"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Server is the handle through which a switchover controls a successor.
type Server struct {
	k *Keeper
	s *successor
}

// Server returns the handle of a built successor.
func (k *Keeper) Server(name string) (*Server, error) {
	s, err := k.registry.lookup(name)
	if err != nil {
		return nil, err
	}
	if k.registry.recordOf(s).State == Building {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "successor %q is still being built", name).
			WithHint("See foreshadow.successors.")
	}
	return &Server{k: k, s: s}, nil
}

// Control returns the controller that starts, stops and promotes the server.
func (s *Server) Control() *postgres.Control { return s.s.control }

// Address returns the listen address before the switchover.
func (s *Server) Address() (host string, port int) {
	if f := s.s.record.Follower; f != nil {
		return f.Host, f.Port
	}
	return s.k.config.host, s.k.config.port
}

// Slot returns the name of the successor's slot on the primary.
func (s *Server) Slot() string { return s.s.record.Config.Burden.Slot }

// DSN is the connection string of the agent's role over the server's socket, which needs no password.
func (s *Server) DSN(database string) string { return s.k.dsn(s.s, database) }

// Begin hands the successor to a switchover, which may be resuming after a crash. The keeper leaves the server and its
// slot alone until Abandon or MarkPromoted.
func (s *Server) Begin() error {
	s.s.work.Lock() // the keeper may be restarting it
	defer s.s.work.Unlock()
	name := s.s.record.Config.Name
	switch s.k.registry.recordOf(s.s).State {
	case Building:
		return sqlerr.New(sqlerr.ObjectNotInState, "successor %q is being built", name)
	case Primary:
		return sqlerr.New(sqlerr.ObjectNotInState, "%q is the primary already", name)
	}
	return s.k.registry.update(s.s, func(r *record) { r.State = Switching })
}

// Abandon returns the successor to the keeper as a standby. If it has diverged from the primary, it is rebuilt.
func (s *Server) Abandon() error {
	return s.k.registry.update(s.s, func(r *record) { r.State = Streaming })
}

// MarkPromoted records that the successor is now the primary. It is idempotent. From then on the keeper only restarts the
// server after a reboot or crash.
func (s *Server) MarkPromoted() error {
	if err := os.Remove(s.s.passwordFile()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := s.s.control.AllowTablespaces(true); err != nil {
		return err
	}
	return s.k.registry.update(s.s, func(r *record) { r.State = Primary })
}

// FollowerSlot is a former primary's slot on the new primary.
const FollowerSlot = "foreshadow_previous"

// Follower is a former primary that replicates from the new primary after a switchover.
type Follower struct {
	Of             string // the successor that took over
	Dir            string // data directory
	BinDir, OSUser string
	Host           string // listen address
	Port           int
	Slot           string // its slot on the new primary
	Pass           string // replication password file; "" if none is needed
}

// Adopt registers a former primary as a successor, so that the user can switch back. It is idempotent. The server stays
// under the user's control: the agent does not start, reconfigure or rebuild it, and only updates its password file.
func (k *Keeper) Adopt(f Follower) error {
	of, here := k.registry.current(f.Of)
	if !here { // another agent has the new primary
		of.Config = Config{Role: "successor", Source: k.source.database, Burden: PrimaryLimits{WALKeep: k.opts.WALKeep}}
	}
	r := record{State: Streaming, Config: of.Config, Built: true, Whole: true, Follower: &f, Boot: machine.BootID(),
		CreatedAt: k.opts.Now().UTC().Truncate(time.Second)}
	r.Config.Name = f.Of + "_previous"
	for _, s := range k.registry.all() {
		if s.control.Dir() == f.Dir { // it was a successor before
			r.Config = s.record.Config
		}
	}
	r.Config.Burden.Slot, r.Config.Machine.Prewarm = f.Slot, false
	return k.registry.add(r)
}

// dsn returns the connection string for a database of a successor. Servers built by the agent use peer authentication
// on a socket.
func (k *Keeper) dsn(s *successor, database string) string {
	dsn, host, port := "", s.socketDir(), k.config.port
	if f := s.record.Follower; f != nil {
		dsn, host, port = k.opts.DSN, f.Host, f.Port
	}
	return conninfo.With(dsn, "host", host, "port", strconv.Itoa(port), "user", k.source.role, "dbname", database,
		"target_session_attrs", "any")
}

func (k *Keeper) open(ctx context.Context, s *successor) (*pgx.Conn, error) {
	conn, err := session(ctx, k.dsn(s, s.record.Config.Source))
	if err != nil {
		return nil, fmt.Errorf("connect to successor %q: %w", s.record.Config.Name, err)
	}
	return conn, nil
}

// session opens an agent session with a short lock timeout. A waiting session would hold a snapshot and make others
// queue behind it.
func session(ctx context.Context, dsn string) (*pgx.Conn, error) {
	return conninfo.Connect(ctx, dsn, conninfo.Settings{"application_name": "foreshadow successor", "lock_timeout": "1s"})
}

func replayed(ctx context.Context, conn *pgx.Conn) (at history.LSN, err error) {
	err = conn.QueryRow(ctx, "SELECT coalesce(pg_last_wal_replay_lsn() - '0/0', 0)::int8").Scan(&at)
	return at, err
}

// start starts a successor's server unless it is running.
func (s *successor) start(ctx context.Context) error {
	if err := s.control.MakeDir(s.socketDir()); err != nil {
		return err
	}
	return s.control.Start(ctx)
}

// crashed reports whether a server was stopped by a reboot or a crash rather than intentionally.
func (s *successor) crashed() bool {
	_, err := s.control.ReadFile("postmaster.pid")
	return !s.control.Running() && (err == nil || s.record.Boot != machine.BootID())
}
