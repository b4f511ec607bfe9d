// Package mirror keeps a schema-only replica of the primary: a private PostgreSQL, the catalog server, with the
// primary's schema, roles and grants, schema foreshadow, and no rows. It does what only PostgreSQL itself can do the
// same: catalog queries, analysis of statements, transaction states, privileges. The SQL engine opens one Session per
// client. The package only reads from the primary; it must never write there, store passwords or rows other than the
// configuration tables of extensions, or let a role reach files or programs of this host. See DESIGN.md.
package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/sqlerr"
)

var errNotReady = errors.New("the primary's schema has not been copied yet")

// Options say which databases to replicate and where. Dir, SourceDSN and CatalogSQL are required.
type Options struct {
	Dir         string        // kept between runs; the server's OS user must be able to enter it
	SourceDSN   string        // of the primary; its database is used when no others are named
	Databases   []string      // names; those that the primary does not have are left out
	All         bool          // all databases of the primary, also new ones
	Found       func(Found)   // learns which databases there are, whenever that changes; must not wait
	CatalogSQL  string        // creates schema foreshadow
	BinDir      string        // "" = the newest PostgreSQL found
	OSUser      string        // runs the server when we are root
	MaxSessions int           // 0 = 100
	Poll        time.Duration // between checks of the primary's schema; 0 = a second
	Log         *slog.Logger

	fixed  bool        // the one database of SourceDSN, whether it exists or not
	own    string      // the database of SourceDSN
	wanted []string    // Databases as given; findDatabases replaces Databases by those that exist
	conns  []*pgx.Conn // the watcher's, for session
	large  int         // see largeSchema

	superuser *atomic.Bool // the role of SourceDSN was one at the last connection; may be nil
}

// Mirror is the catalog server with its sessions. A schema change builds a new server beside the old one, and idle
// sessions move to it.
type Mirror struct {
	opts     Options
	building sync.Mutex // one build at a time
	ready    chan struct{}
	once     sync.Once
	retired  sync.WaitGroup // old servers that are being removed, copies for the next one, and what spares do
	hint     chan struct{}  // holds a value when the schema has probably changed
	checked  atomic.Int64   // when the copy last was current, in nanoseconds of Unix time; 0 is never
	waiters  chan chan bool // each gets, after the next check, whether the copy is current; it must have room for that

	mu       sync.Mutex
	current  *generation // nil until ready and after Close
	sessions map[*Session]struct{}
	spares   []*spare // the oldest first
}

// New checks the options; Run does the work.
func New(o Options) (*Mirror, error) {
	if o.Dir == "" || o.SourceDSN == "" || o.CatalogSQL == "" {
		return nil, errors.New("mirror: Dir, SourceDSN and CatalogSQL are required")
	}
	cfg, err := conninfo.Parse(o.SourceDSN)
	if err != nil {
		return nil, err
	}
	o.wanted, o.own = o.Databases, cmp.Or(cfg.Database, cfg.User)
	if len(o.Databases) == 0 && !o.All {
		o.Databases, o.fixed = []string{o.own}, true
	}
	o.MaxSessions, o.Poll, o.large = cmp.Or(o.MaxSessions, 100), cmp.Or(o.Poll, time.Second), cmp.Or(o.large, largeSchema)
	o.Log, o.superuser = cmp.Or(o.Log, slog.New(slog.DiscardHandler)), new(atomic.Bool)
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return nil, err
	}
	return &Mirror{opts: o, ready: make(chan struct{}), hint: make(chan struct{}, 1), waiters: make(chan chan bool),
		sessions: map[*Session]struct{}{}}, nil
}

// Run serves until the context ends. It starts with the last run's copy at once, even when the primary is down, else
// builds a first one. Then it follows schema changes.
func (m *Mirror) Run(ctx context.Context) error {
	if err := os.MkdirAll(m.opts.Dir, 0o755); err != nil {
		return fmt.Errorf("create directory of the catalog server: %w", err)
	}
	if err := m.reopen(ctx); err != nil {
		m.opts.Log.Warn("could not reuse the last run's schema copy; building a new one", "error", err)
	}
	defer m.shutdown()
	return m.follow(ctx)
}

// Ready is closed once sessions can be opened.
func (m *Mirror) Ready() <-chan struct{} { return m.ready }

// Checked is when the copy last was known to have the primary's schema; zero if it has not been since the start.
func (m *Mirror) Checked() (at time.Time) {
	if n := m.checked.Load(); n != 0 {
		at = time.Unix(0, n)
	}
	return at
}

// Session opens a backend for a role of the primary. startup holds the client's startup parameters; without an entry
// "database" it is the first database. Errors are FATAL, as PostgreSQL would send them to the client.
func (m *Mirror) Session(ctx context.Context, role string, startup map[string]string) (*Session, error) {
	g := m.hold()
	if g == nil {
		return nil, unavailable(errNotReady)
	}
	defer m.release(g)
	// without client_encoding it would be the database's
	params := map[string]string{"client_encoding": "UTF8", "database": g.info.Databases[0]}
	maps.Copy(params, startup)
	delete(params, "replication")
	params["user"] = role
	database := params["database"]
	if !slices.Contains(g.info.Databases, database) {
		if !m.opts.fixed { // it exists, but its schema is not copied yet
			return nil, unavailable(errNotReady)
		}
		return nil, fatal(sqlerr.New(sqlerr.InvalidCatalogName, "database %q does not exist", database))
	}
	if slices.Contains(g.info.Refused, database) {
		return nil, fatal(sqlerr.New(sqlerr.ObjectNotInState, "database %q cannot be read, because the primary dropped or "+
			"closed it and its schema was only copied without OIDs", database).
			WithHint("To prevent this for other databases, let the agent's role SELECT from all of their sequences."))
	}
	if role == adminRole {
		return nil, fatal(sqlerr.New(sqlerr.InvalidAuthorization, "role %q does not exist", role))
	}
	s := m.takeSpare(g, params)
	if s == nil {
		var err error
		if s, err = newSession(ctx, m, g, params); err != nil {
			return nil, err
		}
	}
	m.addSpare(g, params)
	m.mu.Lock()
	m.sessions[s] = struct{}{}
	m.mu.Unlock()
	return s, nil
}

// HasRole says whether the primary had this role when its schema was last copied. It fails while there is no copy.
func (m *Mirror) HasRole(role string) (bool, error) {
	g := m.generation()
	if g == nil {
		return false, unavailable(errNotReady)
	}
	return slices.Contains(g.info.Roles, role), nil
}

// MayConnect fails unless the primary has a role and lets it connect to a database. Of a database without a schema here, as
// the agent does not follow it any more, only the role is known.
func (m *Mirror) MayConnect(ctx context.Context, role, database string) error {
	g := m.generation()
	if g == nil {
		return unavailable(errNotReady)
	}
	if slices.Contains(g.info.Databases, database) && !slices.Contains(g.info.Refused, database) {
		s, err := m.Session(ctx, role, map[string]string{"database": database})
		if err != nil {
			return err
		}
		return s.Close()
	}
	if !slices.Contains(g.info.Roles, role) {
		return fatal(sqlerr.New(sqlerr.InvalidAuthorization, "role %q does not exist", role))
	}
	return nil
}

// MaySignal says whether the primary lets a role interrupt the sessions of another one, whose privileges it inherits or
// not: superusers may interrupt all, others those of no superuser.
func (m *Mirror) MaySignal(role, other string, inherits bool) bool {
	g := m.generation()
	switch {
	case g == nil:
		return false
	case slices.Contains(g.info.Superusers, role):
		return true
	case slices.Contains(g.info.Superusers, other):
		return false
	}
	return inherits || slices.Contains(g.info.Signallers, role)
}

// Warnings lists how the copy of a database and its roles differs from the primary.
func (m *Mirror) Warnings(database string) []string {
	g := m.generation()
	if g == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(g.info.Warnings), func(w string) bool {
		return !strings.HasPrefix(w, database+": ") &&
			slices.ContainsFunc(g.info.Databases, func(other string) bool { return strings.HasPrefix(w, other+": ") })
	})
}

// Schema names the SQL files that give a predictive instance the primary's schema. Rows are loaded before PostData.
type Schema struct {
	Roles    string // roles and memberships, without superusers and passwords
	PreData  string // pg_dump's pre-data section, plain SQL
	PostData string // indexes, constraints, triggers
}

// SchemaDump returns the files of one database, as of the last copy. They never change, and stay for at least a minute
// after the next one.
func (m *Mirror) SchemaDump(database string) (Schema, error) {
	g := m.generation()
	if g == nil {
		return Schema{}, unavailable(errNotReady)
	}
	if database == "" {
		database = g.info.Databases[0]
	}
	i := slices.Index(g.info.Databases, database)
	if i < 0 {
		return Schema{}, sqlerr.New(sqlerr.InvalidCatalogName, "database %q is not followed", database)
	}
	if exists(g.updatedFile(i)) {
		ctx, cancel := context.WithTimeout(context.Background(), sourceTimeout)
		defer cancel()
		if err := g.dumpBase(ctx, m.opts, i, false); err != nil {
			if m.generation() != g { // a newer one has taken the base
				return m.SchemaDump(database)
			}
			return Schema{}, err
		}
	}
	return Schema{Roles: g.file("roles.sql"), PreData: g.instanceFile(i, "pre"), PostData: g.instanceFile(i, "post")}, nil
}

// Properties returns what pg_dump leaves out of a database's schema.
func (m *Mirror) Properties(name string) restore.Database {
	g := m.generation()
	if g == nil {
		return restore.Database{}
	}
	i := slices.Index(g.info.Databases, cmp.Or(name, g.info.Databases[0]))
	if i < 0 || i >= len(g.info.Properties) {
		return restore.Database{} // built by an agent that did not store them
	}
	p := g.info.Properties[i]
	if now := g.defaults.Load(); now != nil && i < len(*now) {
		p.StoredSettings, p.ServerSettings, p.Absent = (*now)[i].Stored, (*now)[i].Server, (*now)[i].Absent
	}
	return p
}

// generation returns the current one, nil before the first.
func (m *Mirror) generation() *generation {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

// hold is generation for a caller who is about to connect: the server runs until release.
func (m *Mirror) hold() *generation {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current != nil {
		m.current.connecting++
	}
	return m.current
}

func (m *Mirror) release(g *generation) {
	m.mu.Lock()
	g.connecting--
	m.mu.Unlock()
}

func (m *Mirror) forget(s *Session) {
	m.mu.Lock()
	delete(m.sessions, s)
	m.mu.Unlock()
}

// sessionsOn lists the sessions on a server, and says whether another one is connecting.
func (m *Mirror) sessionsOn(g *generation) (out []*Session, connecting bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sessions {
		if b := s.wire.running.Load(); b != nil && b.server == g {
			out = append(out, s)
		}
	}
	return out, g.connecting > 0
}
