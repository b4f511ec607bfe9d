// Package engine runs SQL sessions: it decides for each statement whether the mirror, the shadow or governance
// answers it, and joins them where a statement needs several. pgwire calls it through package session; the process
// wires it. It must not know the wire protocol, DuckDB's or PostgreSQL's drivers, or how governance replicates.
package engine

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/sql/catalog"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Source is one database of the primary. Predictor and Comparer may be nil: what needs them is then refused. Views
// hold the relations of schema foreshadow that the agent computes, by name.
type Source struct {
	Name      string
	Mirror    Mirror
	Shadow    Shadow
	Predictor Predictor
	Comparer  Comparer
	Views     map[string]View
	// Primary runs a query on the primary with parameters in binary format, and returns its rows as text.
	Primary func(ctx context.Context, sql string, params [][]byte, oids []uint32) ([][][]byte, error)
	// Omissions returns notices about rows that a relation of schema foreshadow lacks for reasons that the shadow does not
	// know. It may be nil.
	Omissions func(relation string, login Login) []*sqlerr.Error
}

// Options are what an engine works with. Without Governance there is no need of a Planner, Instances and a Rehearser:
// their statements are refused.
type Options struct {
	Sources      []Source
	Logins       Logins
	Governance   Governance
	Planner      Planner
	Instances    Instances
	Rehearser    Rehearser
	Evidence     Evidence      // nil refuses its statements
	Notices      Notices       // may be nil
	SystemID     func() string // the system identifier of the primary, "" while it is not known; may be nil
	Log          *slog.Logger
	MaxCopied    int // bytes of rows that are copied into PostgreSQL for one statement; 0 = 64 MB
	MaxTemporary int // bytes of a session's temporary tables, which lie on the agent's disk; 0 = 256 MB
	MaxQueries   int // statements over shadow relations that compute at the same time; 0 = two for each core
}

// Engine is the SQL side of an agent.
type Engine struct {
	o        Options
	sources  sync.Map     // *Source by name
	clients  sync.Map     // each *querySession that others may interrupt
	copying  *places      // for statements that copy rows
	running  *places      // for statements that compute
	kept     atomic.Int64 // bytes of rows that scrollable cursors keep
	versions sync.Map     // by versionsKey, what the primary's users have versions of
	zones    sync.Map     // by name, whether the shadow counts in a time zone as PostgreSQL does
}

// maxCopying bounds the statements that copy rows at the same time: the agent holds these until PostgreSQL has them.
const maxCopying = 2

// New checks the options. It opens nothing.
func New(o Options) (*Engine, error) {
	if o.Logins == nil {
		return nil, fmt.Errorf("new engine: no logins")
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.MaxCopied = cmp.Or(o.MaxCopied, 64<<20)
	o.MaxTemporary = cmp.Or(o.MaxTemporary, 256<<20)
	o.MaxQueries = cmp.Or(o.MaxQueries, 2*runtime.GOMAXPROCS(0))
	e := &Engine{o: o, copying: newPlaces(maxCopying), running: newPlaces(o.MaxQueries)}
	for _, s := range o.Sources {
		if err := e.AddSource(s); err != nil {
			return nil, fmt.Errorf("new engine: %w", err)
		}
	}
	return e, nil
}

// AddSource lets clients connect to a database.
func (e *Engine) AddSource(s Source) error {
	if s.Name == "" || s.Mirror == nil || s.Shadow == nil {
		return fmt.Errorf("source %q is not complete", s.Name)
	}
	e.sources.Store(s.Name, &s)
	return nil
}

func (e *Engine) source(name string) (*Source, error) {
	if s, ok := e.sources.Load(name); ok {
		return s.(*Source), nil
	}
	return nil, sqlerr.New(sqlerr.UndefinedObject, "source \"%s\" does not exist", name)
}

// instanceExists is false on an agent without instances.
func (e *Engine) instanceExists(ctx context.Context, name string) (bool, error) {
	if e.o.Instances == nil {
		return false, nil
	}
	return e.o.Instances.Exists(ctx, name)
}

// loginPatience is how long a client waits for agents that have no leader: less than most clients' own limit, after
// which they would not be told why.
const loginPatience = 5 * time.Second

// Verifier gives a user's SCRAM verifier, or "" for an unknown user.
func (e *Engine) Verifier(ctx context.Context, user string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, loginPatience)
	defer cancel()
	return e.o.Logins.Verifier(ctx, user)
}

// Connect opens a session for an authenticated user: on a source, or joined to a predictive instance, by the
// database's name.
func (e *Engine) Connect(ctx context.Context, s session.Startup) (session.Session, error) {
	login, err := e.o.Logins.Login(ctx, s.User)
	if err != nil {
		return nil, err
	}
	name := cmp.Or(s.Database, s.User)
	if src, err := e.source(name); err == nil {
		return e.open(ctx, src, login, s)
	}
	known, err := e.instanceExists(ctx, name)
	if err != nil {
		return nil, err
	}
	if known {
		if s.Encoding != "" { // the instance talks to the client itself
			s.Params = maps.Clone(s.Params)
			s.Params["client_encoding"] = s.Encoding
		}
		p, err := e.o.Instances.Connect(ctx, login, name, s)
		if err != nil {
			return nil, err
		}
		return &proxySession{p}, nil
	}
	databases := e.databases()
	if name == maintenance && len(databases) == 1 {
		if src, err := e.source(databases[0]); err == nil {
			return e.open(ctx, src, login, s)
		}
	}
	return nil, sqlerr.New(sqlerr.InvalidCatalogName, "database \"%s\" does not exist", name).
		WithHint("Connect to %s or to a predictive instance by its name.", strings.Join(databases, ", "))
}

// maintenance is the database that clients take when they only want to list the others, as psql -l and pgAdmin do.
const maintenance = "postgres"

// databases are the names of the sources.
func (e *Engine) databases() (out []string) {
	e.sources.Range(func(name, _ any) bool {
		out = append(out, name.(string))
		return true
	})
	slices.Sort(out)
	return out
}

// open begins a session on a source.
func (e *Engine) open(ctx context.Context, src *Source, login Login, s session.Startup) (session.Session, error) {
	m, err := src.Mirror.Session(ctx, login.Role, s.Params)
	refused := slices.Contains([]string{sqlerr.InsufficientPrivilege, sqlerr.InvalidAuthorization}, sqlerr.Code(err))
	if login.Account != "" && refused && login.Role != catalog.Approver {
		login.Role = catalog.Approver // whoever decides gets in, also where his role may not connect or is gone
		m, err = src.Mirror.Session(ctx, login.Role, s.Params)
	}
	if err != nil {
		return nil, fmt.Errorf("open mirror session: %w", err)
	}
	q := newQuerySession(e, src, login, m)
	if err := q.checkStartup(ctx, s.Params); err != nil {
		_ = q.Close()
		return nil, err
	}
	if q.client = s; s.Signal != nil {
		e.clients.Store(q, nil)
	}
	return q, nil
}

// proxySession is a session on a predictive instance: the wire joins the two streams and asks nothing more of it.
type proxySession struct{ proxy *session.Proxy }

var errJoined = sqlerr.New(sqlerr.ProtocolViolation, "this session is joined to a predictive instance")

func (p *proxySession) Proxy() *session.Proxy      { return p.proxy }
func (p *proxySession) Status() map[string]string  { return nil }
func (p *proxySession) TxStatus() byte             { return 'I' }
func (p *proxySession) Notices() []*sqlerr.Error   { return nil }
func (p *proxySession) Close() error               { return p.proxy.Conn.Close() }
func (p *proxySession) Sync(context.Context) error { return nil }

func (p *proxySession) Parse(context.Context, string) ([]session.Text, error) { return nil, errJoined }

func (p *proxySession) Prepare(context.Context, session.Text, []uint32) (session.Statement, error) {
	return nil, errJoined
}
