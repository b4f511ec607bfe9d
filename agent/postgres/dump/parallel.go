package dump

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/restore"
)

// maxWorkers is reached long after the one reader of the dump has become the bottleneck.
const maxWorkers = 8

const tableName = `((?:"[^"]*"|[^\s"(])+)`

var (
	// tableWork matches the statements of pg_dump that build an index or check a constraint, and captures their tables.
	tableWork = regexp.MustCompile(`(?s)^(?:CREATE (?:UNIQUE )?INDEX (?:"[^"]*"|[^\s"])+ ON (?:ONLY )?` + tableName +
		`|ALTER TABLE (?:ONLY )?` + tableName + `\s+ADD CONSTRAINT (?:.* REFERENCES ` + tableName + `\()?)`)
	// sessionStatement matches the statements that every session of a restore must repeat.
	sessionStatement = regexp.MustCompile(`(?i)^(SET|RESET)\s|^SELECT pg_catalog\.set_config\(`)
)

// tablesOfWork returns the tables that a statement needs for itself, or nil unless it may run beside the work on other tables.
func tablesOfWork(sql string) []string {
	groups := tableWork.FindStringSubmatch(sql)
	if groups == nil {
		return nil
	}
	return slices.DeleteFunc(groups[1:], func(name string) bool { return name == "" })
}

// workers run the parts of a restore that do not depend on each other. Only the goroutine that reads the dump calls their
// methods.
type workers struct {
	idle     chan *worker
	all      []*worker
	settings []string                 // the session statements so far; changed only while no job runs
	latest   map[string]chan struct{} // by table; closed when its latest job has ended
	running  sync.WaitGroup

	mu       sync.Mutex
	failures []failure
}

type worker struct {
	conn    *pgx.Conn
	applied int // of the settings
}

// failure is a statement that a worker could not run.
type failure struct {
	sql string
	job func(*pgx.Conn) error
	err error
}

// startWorkers must precede the dump's ALTER DATABASE, whose settings would apply to new sessions.
func startWorkers(ctx context.Context, config *pgx.ConnConfig) (*workers, error) {
	count := min(max(runtime.GOMAXPROCS(0), 2), maxWorkers)
	w := &workers{idle: make(chan *worker, count), latest: map[string]chan struct{}{}}
	for range count {
		conn, err := pgx.ConnectConfig(ctx, config)
		if err != nil {
			w.close(ctx)
			return nil, fmt.Errorf("open a session for the restore: %w", err)
		}
		w.all = append(w.all, &worker{conn: conn})
		w.idle <- w.all[len(w.all)-1]
	}
	return w, nil
}

// close waits for the jobs, which end with their context.
func (w *workers) close(ctx context.Context) {
	w.running.Wait()
	for _, each := range w.all {
		_ = each.conn.Close(context.WithoutCancel(ctx))
	}
}

// start waits for an idle worker and gives it a job, so that the rows in memory are limited.
func (w *workers) start(ctx context.Context, sql string, job func(*pgx.Conn) error) {
	taken := <-w.idle
	w.running.Go(func() { w.run(ctx, taken, sql, job) })
}

// enqueue runs a statement after the earlier ones on its tables. Their order decides the indexes' OIDs, and so breaks the
// planner's ties.
func (w *workers) enqueue(ctx context.Context, sql string, tables []string) {
	var earlier []chan struct{}
	for _, table := range tables {
		if ended := w.latest[table]; ended != nil {
			earlier = append(earlier, ended)
		}
	}
	ended := make(chan struct{})
	for _, table := range tables {
		w.latest[table] = ended
	}

	w.running.Go(func() {
		defer close(ended)
		for _, other := range earlier {
			<-other
		}
		w.run(ctx, <-w.idle, sql, func(conn *pgx.Conn) error { return restore.Exec(ctx, conn.PgConn(), sql) })
	})
}

func (w *workers) run(ctx context.Context, taken *worker, sql string, job func(*pgx.Conn) error) {
	defer func() { w.idle <- taken }()
	err := restore.Exec(ctx, taken.conn.PgConn(), w.settings[taken.applied:]...)
	if err == nil {
		taken.applied = len(w.settings)
		err = job(taken.conn)
	}

	if err != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.failures = append(w.failures, failure{sql, job, errors.Join(ctx.Err(), err)})
	}
}

func (w *workers) haveFailed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.failures) > 0
}

// wait waits for all jobs, and returns those that have failed since its last call.
func (w *workers) wait() []failure {
	w.running.Wait()
	clear(w.latest)
	failures := w.failures
	w.failures = nil
	return failures
}
