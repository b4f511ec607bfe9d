// Package seed fills an instance's database: it loads the source's rows at one LSN, adds rows up to the projected
// counts and creates indexes and constraints, which prove that the result is valid. It never connects to the primary.
// The same input and random seed give the same rows.
package seed

import (
	"context"
	_ "embed" // the support schema
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"

	"github.com/jackc/pgx/v5"
)

// Server connects to the instance as superuser, and as the ordinary role that fills tables.
type Server interface {
	Connect(ctx context.Context, database string) (*pgx.Conn, error)
	ConnectToFill(ctx context.Context, database string) (*pgx.Conn, error)
}

// Store returns a table's rows at an LSN.
type Store interface {
	Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error)
}

// Options says what to build. Targets are projected rows by "schema.table"; other tables keep their rows.
type Options struct {
	Server     Server
	Database   string
	SearchPath string // the database's own, by which functions may look for tables; empty for PostgreSQL's default
	Post       string // the dump's post-data: indexes, constraints, triggers
	Relations  []change.Relation
	Store      Store
	LSN        history.LSN
	Share      float64 // of the rows and of the projection, for a sample; 0 and 1 are all. The Store must be a Sampler
	Targets    map[string]int64
	From, To   time.Time // new rows are dated after From, up to To
	// LastWeek has the rows that the forecast expects in the week before To. Other tables grow at an even rate.
	LastWeek map[string]int64
	// Rewind says that the rows are those of LoadedAt, which is after From. Rows created since From are removed, and times
	// and derived columns are set back.
	Rewind   bool
	LoadedAt time.Time
	// TimedPolicies says that row security depends on the current time, so that a later time could grant access.
	TimedPolicies bool
	Storage       map[string]Storage // by "schema.table"; without it, tables and indexes are as compact as after a restore
	RandomSeed    int64
	Counters      map[string]int64 // how far sequences had counted, by "schema.sequence"; for those that fill no column
	Expected      map[string]int64 // rows of tables without a target, for the progress
	Expiring      map[string]bool  // tables of which most rows are deleted again
	Progress      func(phase, object string, done, total int64)
}

// Names of the checks in a report.
const (
	CheckRows     = "rows"
	CheckSize     = "size"
	CheckUnique   = "unique keys"
	CheckFK       = "foreign keys"
	CheckKey      = "key space"
	CheckFanOut   = "fan-out"
	CheckDerived  = "derived column"
	CheckInferred = "inferred reference"
	CheckNote     = "note"
)

// Row is a line of the fidelity report. Numbers that do not apply are -1.
type Row struct {
	Relation                              string
	SourceRows, ProjectedRows, ActualRows int64
	Bytes                                 int64
	Check, Result                         string
}

// Report compares the instance with the projection.
type Report struct{ Rows []Row }

// Note adds a remark about an object.
func (r *Report) Note(object, text string) {
	r.Rows = append(r.Rows, Row{Relation: object, SourceRows: -1, ProjectedRows: -1, ActualRows: -1, Bytes: -1,
		Check: CheckNote, Result: text})
}

// note adds the result of a check to a table.
func (r *Report) note(t *table, check, format string, args ...any) {
	r.Note(t.label(), fmt.Sprintf(format, args...))
	r.Rows[len(r.Rows)-1].Check = check
}

// session has two connections to the instance's database.
type session struct {
	*pgx.Conn           // fills tables, as an ordinary role
	admin     *pgx.Conn // defines things, and computes nothing that the schema says
}

// connect opens both connections to a database.
func connect(ctx context.Context, s Server, database string) (*session, error) {
	admin, err := s.Connect(ctx, database)
	if err != nil {
		return nil, err
	}
	conn, err := s.ConnectToFill(ctx, database)
	if err != nil {
		return nil, errors.Join(err, admin.Close(context.WithoutCancel(ctx)))
	}
	return &session{conn, admin}, nil
}

func (s *session) close(ctx context.Context) {
	s.admin.Close(context.WithoutCancel(ctx))
	s.Close(context.WithoutCancel(ctx))
}

func (s *session) exec(ctx context.Context, sql string) error {
	return restore.Exec(ctx, s.PgConn(), sql)
}

// scan reads one value. The arguments are written into the text.
func (s *session) scan(ctx context.Context, to any, sql string, args ...any) error {
	return s.QueryRow(ctx, fmt.Sprintf(sql, args...)).Scan(to)
}

// nextXID returns a transaction ID that is above those of all earlier rows and below those of all later ones.
func (s *session) nextXID(ctx context.Context) (xid int64, err error) {
	err = s.scan(ctx, &xid, "SELECT pg_current_xact_id()::text::bigint")
	return xid, err
}

// each reads a query's rows into variables, one after the other.
func each(ctx context.Context, conn *pgx.Conn, sql string, into []any, visit func()) error {
	rows, _ := conn.Query(ctx, sql) // its error is also that of the rows
	_, err := pgx.ForEachRow(rows, into, func() error { visit(); return nil })
	return err
}

//go:embed sql/support.sql
var supportSQL string

// Build loads, grows, indexes and checks. After an error the database must be removed.
func Build(ctx context.Context, o Options) (Report, error) {
	if o.Progress == nil {
		o.Progress = func(string, string, int64, int64) {}
	}
	o.Progress("shape", "", 0, 0)
	report := &Report{}
	sh, err := readShape(ctx, o, report)
	if err != nil {
		return Report{}, err
	}
	db, err := connect(ctx, o.Server, o.Database)
	if err != nil {
		return Report{}, err
	}
	defer db.close(ctx)
	if err := db.exec(ctx, supportSQL); err != nil {
		return Report{}, fmt.Errorf("create support schema: %w", err)
	}
	if err := restore.SetSearchPath(ctx, db.PgConn(), o.SearchPath); err != nil {
		return Report{}, err
	}
	work := &progress{report: o.Progress, tables: sh.tables}
	space := newStorage(db, o, sh, report)
	indexes := newIndexer(o, sh, work)
	defer indexes.stop()
	load := &loader{db: db, opts: o, shape: sh, report: report, progress: work, begun: map[string]bool{}}
	plan := &planner{db: db, opts: o, shape: sh, report: report, progress: work}
	grow := &grower{db, o, sh, report, work, indexes}
	prove := &prover{db: db, searchPath: o.SearchPath, shape: sh, report: report, progress: work, indexer: indexes}
	end := &finisher{db, o, sh.tables, report, work, space}
	for _, step := range []func(context.Context) error{prove.setAside, load.load, plan.inspect, grow.rewind, plan.count,
		grow.sort, space.spread, plan.turnOver, grow.shrink, plan.plan, plan.planAging, end.fanOutsBefore, prove.start, grow.grow,
		prove.prove, prove.numberNested, prove.countChildren, prove.refresh, end.finish} {
		if err := step(ctx); err != nil {
			return Report{}, err
		}
	}
	return *report, nil
}

// progress counts the rows that the steps of a build work through: each one once when it is loaded or made, once for
// each index and foreign key, and once for the statistics. So the remaining time can be told in every phase.
type progress struct {
	report      func(phase, object string, done, total int64)
	tables      []*table
	done, total atomic.Int64
}

func (p *progress) step(phase, object string) { p.report(phase, object, p.done.Load(), p.total.Load()) }

// estimate computes the total work from the expected rows.
func (p *progress) estimate(rows func(*table) int64) {
	var total int64
	for _, t := range p.tables {
		total += rows(t) * int64(2+len(t.indexes)+len(t.fks))
	}
	p.total.Store(total)
}
