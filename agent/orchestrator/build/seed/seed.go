// Package seed populates an instance's database. It loads the source's rows at one LSN, generates rows up to the
// projected counts, and creates the indexes and constraints, which validates the result. It never connects to the
// primary. The same input and random seed produce the same rows.
package seed

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

// Server connects to the instance as the superuser or as the unprivileged role that loads tables.
type Server interface {
	Connect(ctx context.Context, database string) (*pgx.Conn, error)
	ConnectToFill(ctx context.Context, database string) (*pgx.Conn, error)
}

// Store returns a table's rows at an LSN. It is called concurrently.
type Store interface {
	Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error)
}

// Options specifies a build. Targets holds the projected row counts by "schema.table"; other tables keep their rows.
type Options struct {
	Server     Server
	Database   string
	SearchPath string // the database's search_path, for user-defined functions; empty for the default
	Post       string // path of the post-data dump: indexes, constraints, triggers
	Relations  []change.Relation
	Excluded   history.Exclusions
	Store      Store
	LSN        history.LSN
	LSNAt      func(context.Context, time.Time) (history.LSN, error) // fails outside the history; may be nil
	Share      float64                                               // sample fraction, which requires a Sampler; 0 or 1 for all rows
	Targets    map[string]int64
	From, To   time.Time // new rows are dated after From, up to To
	// Backdate is a whole number of days that is subtracted from all times, including From and To.
	Backdate time.Duration
	// ExactTargets means that a user chose the row counts, so that they are not adjusted to each other.
	ExactTargets bool
	// LastWeek holds the new rows that the forecast expects in the week before To. Unlisted tables grow at a constant
	// rate.
	LastWeek map[string]int64
	// Rewind means that the loaded rows are as of LoadedAt, which is after From. Rows created since From are deleted,
	// and times and derived columns are reverted.
	Rewind   bool
	LoadedAt time.Time
	// TimedPolicies means that row security depends on the current time, so a later timestamp could grant access.
	TimedPolicies bool
	Storage       map[string]Storage // by "schema.table"; if unset, tables and indexes have no bloat
	RandomSeed    int64
	Counters      map[string]int64   // last values by "schema.sequence", for sequences that no column uses
	Expected      map[string]int64   // row counts of tables without a target, for progress reporting
	Deleted       map[string]float64 // the share of inserted rows that are eventually deleted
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
	CheckRule     = "rule not kept"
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
type Report struct {
	Rows     []Row
	omitted  []string // see Omit
	excluded []excludedObject

	// Overwritten lists, by table, the columns whose earlier values Options.Rewind could only guess.
	Overwritten map[string][]string `json:"-"`
}

// Note adds a remark about an object.
func (r *Report) Note(object, text string) {
	r.Rows = append(r.Rows, Row{Relation: object, SourceRows: -1, ProjectedRows: -1, ActualRows: -1, Bytes: -1,
		Check: CheckNote, Result: text})
}

func (r *Report) note(t *table, check, format string, args ...any) {
	r.Note(t.label(), fmt.Sprintf(format, args...))
	r.Rows[len(r.Rows)-1].Check = check
}

// Build loads, grows, indexes and checks the database. After an error the database must be removed.
func Build(ctx context.Context, o Options) (Report, error) {
	if o.Progress == nil {
		o.Progress = func(string, string, int64, int64) {}
	}
	o.From, o.To = o.From.Add(-o.Backdate), o.To.Add(-o.Backdate)
	o.Progress("shape", "", 0, 0)
	report := &Report{}
	if err := omitExcluded(ctx, &o, report); err != nil {
		return Report{}, err
	}
	sh, err := readShape(ctx, o, report)
	if err != nil {
		return Report{}, err
	}
	var dropping errgroup.Group
	dropping.Go(func() error { return dropShapeDatabase(ctx, o.Server) })
	defer func() { _ = dropping.Wait() }()

	db, err := connect(ctx, o.Server, o.Database)
	if err != nil {
		return Report{}, err
	}
	defer db.close(ctx)
	if db.partner, err = connect(ctx, o.Server, o.Database); err != nil {
		return Report{}, err
	}
	defer db.partner.close(ctx)
	if err := db.prepare(ctx, o.SearchPath); err != nil {
		return Report{}, err
	}

	work := &progress{report: o.Progress, tables: sh.tables}
	space := newStorage(db, o, sh, report)
	indexes := newIndexer(o, sh, work)
	defer indexes.stop()
	load := &loader{db: db, opts: o, shape: sh, report: report, progress: work, begun: map[string]bool{}}
	plan := &planner{db: db, opts: o, shape: sh, report: report, progress: work, inspector: inspector{db, o, report}}
	grow := &grower{db, o, sh, report, work, indexes}
	prove := &validator{db: db, searchPath: o.SearchPath, shape: sh, report: report, progress: work, indexer: indexes}
	end := &finisher{db, o, sh.tables, report, work, space}
	for _, step := range []func(context.Context) error{prove.deferExcluded, prove.deferChecks, load.load,
		plan.readCalendars, grow.backdate, plan.inspect, grow.rewind, plan.count, grow.sort, space.spread, plan.turnOver,
		grow.shrink, plan.plan, end.fanOutsBefore, prove.start, grow.grow, grow.fillExcluded, space.spreadFilled,
		prove.validate, prove.linkRevisions, prove.numberNested, prove.countChildren, prove.refresh, end.finish} {
		if err := step(ctx); err != nil {
			return Report{}, err
		}
	}
	return *report, dropping.Wait()
}

// progress measures a build in units of work. Each row counts once when it is loaded or generated, once per index and
// foreign key, and once for statistics, so the remaining time can be estimated in every phase. Users see the same
// fraction of the instance's rows.
type progress struct {
	report            func(phase, object string, done, total int64)
	tables            []*table
	done, total, rows atomic.Int64
	reporting         sync.Mutex // keeps the reports of parallel jobs in order
}

func (p *progress) step(phase, object string) {
	p.reporting.Lock()
	defer p.reporting.Unlock()
	done, total, rows := p.done.Load(), p.total.Load(), p.rows.Load()
	if total > 0 {
		done = int64(float64(rows) * min(1, float64(done)/float64(total)))
	}
	p.report(phase, object, done, rows)
}

func (p *progress) estimate(rows func(*table) int64) {
	var work, allRows int64
	for _, t := range p.tables {
		allRows += rows(t)
		work += rows(t) * int64(2+len(t.indexes)+len(t.fks))
	}
	p.total.Store(work)
	p.rows.Store(allRows)
}
