package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/cluster/pace"
	"foreshadow/forecast/risk"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// lockPollInterval is the polling interval for locks, and so the precision of lock times. Locks are also polled after
// each statement, so that short statements are not missed.
const lockPollInterval = 10 * time.Millisecond

// lockName identifies a lock by relation and mode. The names of indexes and sequences have their kind as a
// prefix.
type lockName struct {
	relation string
	mode     risk.Lock
}

// onTable reports whether the lock is on a table. The prefixes are unambiguous because table names with a space are
// quoted.
func (n lockName) onTable() bool {
	return !strings.HasPrefix(n.relation, "index ") && !strings.HasPrefix(n.relation, "sequence ")
}

// stronger compares locks by mode, then prefers locks on tables, then locks held longer.
func (l *lockTimes) stronger(than *lockTimes) int {
	table := func(l *lockTimes) int { return map[bool]int{true: 1}[l.onTable()] }
	return cmp.Or(cmp.Compare(l.mode, than.mode), table(l)-table(than),
		cmp.Compare(l.held(), than.held()), cmp.Compare(than.relation, l.relation))
}

type lockTimes struct {
	lockName
	step, lastStep int // that took it, and that ran when it was last seen
	since, until   time.Time
	waited         time.Duration
	waits, gained  bool
	oid            uint32
	transaction    string
	cpu            host.CPUTimes // of the session, at since
}

type holdKey struct {
	step int
	lockName
}

type blockedCall struct {
	step int
	took time.Duration
}

// watchedSession is a session of the migration.
type watchedSession struct {
	step      int
	firstStep int                     // of the transaction
	repeats   bool                    // the step runs again, without a poll before and after it
	active    bool                    // in a transaction
	polled    bool                    // the transaction has a step that is not a repetition
	ended     time.Time               // of the last transaction, by the agent's clock
	locks     map[lockName]*lockTimes // currently held or awaited
	writers   map[string]*lockTimes   // the transaction's strongest lock on each relation that it can have rewritten
	changes   int                     // the UPDATE and DELETE statements that the step's current call has completed
	rows      map[string]int64        // updated or deleted by the transaction, by unqualified table name
	longest   []holdKey               // the holds that the transaction has set
	cpu       host.CPUTimes           // at the last poll

	creations  int  // the transaction's steps that have only created a table, or changed one that the migration has created
	isCreating bool // the current step is one of them

	rewriters map[uint32]int // the transaction's last step that has rewritten each table, by the log of DDL
}

// lockWatch polls the locks of a migration's sessions and the calls that they block. It attributes these, the WAL and
// the rewritten files to the migration's steps.
type lockWatch struct {
	full int     // number of load sessions; if all wait, the load stalls
	idle float64 // WAL bytes per second from the load alone

	readCPU      func(pid uint32) host.CPUTimes
	fileSizesSQL string

	querying   sync.Mutex // guards the next seven fields; taken before mu, so that repetitions need not wait for a poll
	conn       *pgx.Conn
	nodes      map[uint32]uint32 // the file node of each relation after the last transaction
	nodesSince uint32            // the oldest transaction that may have changed them since
	rewritten  map[int]int64     // bytes by step
	names      gapWatch
	isFull     bool  // a query has found no room in the server's lock table
	err        error // the first other error

	mu        sync.Mutex
	sessions  map[uint32]*watchedSession // by process ID
	at        time.Time                  // time of the last poll, by the server's clock
	asked     time.Time                  // start of that poll, by the agent's clock
	position  int64                      // in the WAL, at that poll
	takenBy   map[lockName]int           // the step that last took each lock
	strongest map[int]*lockTimes         // by step, among the released locks
	holds     map[holdKey]judge.LockHold
	blocks    map[string]*blockedCall // by session and start of the wait
	stalled   map[int]time.Duration
	wal       map[int]int64
	delays    []delay
	spans     spanLog
	written   rowLocks
	ddl       ddlLog
}

func newLockWatch(conn *pgx.Conn, full int, idle float64, readCPU func(pid uint32) host.CPUTimes) *lockWatch {
	return &lockWatch{full: full, idle: idle, readCPU: readCPU, fileSizesSQL: sqlFile("file_sizes"), conn: conn,
		sessions: map[uint32]*watchedSession{},
		takenBy:  map[lockName]int{}, strongest: map[int]*lockTimes{}, blocks: map[string]*blockedCall{},
		stalled: map[int]time.Duration{}, wal: map[int]int64{}, rewritten: map[int]int64{},
		nodes: map[uint32]uint32{}, holds: map[holdKey]judge.LockHold{}, written: newRowLocks(), spans: spanLog{}}
}

func (w *lockWatch) start(ctx context.Context) (stop func()) {
	_, w.err = w.conn.Exec(ctx, "SET jit = off") // compiling a catalog query would take seconds
	w.recordRewrites(ctx, watchedSession{})

	running, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		// A poll takes longer with each lock that is held, and slows the migration down. At most a third of the time is spent so.
		for rest := lockPollInterval; pace.Sleep(running, rest); {
			began := time.Now()
			w.poll(ctx)
			took := time.Since(began)
			rest = min(max(lockPollInterval-took, 2*took), 10*lockPollInterval)
		}
	})
	return func() {
		cancel()
		watcher.Wait()
		w.poll(ctx)
	}
}

// begin is called before a session runs a step. The caller polls after the step.
func (w *lockWatch) begin(ctx context.Context, pid uint32, step int) {
	w.mu.Lock()
	s := w.sessions[pid]
	isCurrent := s != nil && s.active && !s.repeats
	w.mu.Unlock()

	if !isCurrent { // a second poll between two steps would only prolong the transaction's locks
		w.poll(ctx)
	}
	w.setStep(pid, step, false)
}

// repeat is like begin for a step whose locks are known. It does not wait for the server.
func (w *lockWatch) repeat(pid uint32, step int) { w.setStep(pid, step, true) }

func (w *lockWatch) setStep(pid uint32, step int, repeats bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.sessions[pid]
	if s == nil {
		s = &watchedSession{locks: map[lockName]*lockTimes{}, writers: map[string]*lockTimes{},
			rows: map[string]int64{}, rewriters: map[uint32]int{}, cpu: w.readCPU(pid)}
		w.sessions[pid] = s
	}
	if !s.active {
		s.firstStep = step
	}
	s.step = step
	s.repeats = repeats
	s.changes = 0
	s.isCreating = false
	s.active = true
	s.polled = s.polled || !repeats
}

// lockRow is a row of sql/locks.sql.
type lockRow struct {
	At             time.Time
	WAL            int64
	PID            uint32 // 0 in the only row if there are no locks
	Relation, Mode string
	Granted        bool
	Since          *time.Time
	Behind         []uint32
	Load           bool
	OID            uint32
	Transaction    string
}

// queryTimeout bounds the watcher's queries, which wait if the migration locks a system catalog.
const queryTimeout = time.Minute

// watchRows runs a query of the watcher, which must hold w.querying. Canceling it would close the connection, so it
// outlasts ctx. After an error it returns no rows.
func watchRows[T any](ctx context.Context, w *lockWatch, sql string, args ...any) []T {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), queryTimeout)
	defer cancel()
	rows, err := catalog.Rows[T](ctx, w.conn, sql, append([]any{pgx.QueryExecModeCacheStatement}, args...)...)
	switch e, isOfServer := errors.AsType[*pgconn.PgError](err); {
	case isOfServer && e.Code == sqlerr.OutOfMemory && e.File == "lock.c":
		w.isFull = true
	case err != nil && w.err == nil:
		w.err = fmt.Errorf("observe the migration: %w", err)
	}
	return rows
}

var locksSQL = quote.Fill(sqlFile("locks"), quote.Fields{"wal_position": workload.WALPositionSQL})

// poll polls the locks once.
func (w *lockWatch) poll(ctx context.Context) {
	w.querying.Lock()
	defer w.querying.Unlock()
	w.mu.Lock()
	asked := time.Now()
	pids := slices.Collect(maps.Keys(w.sessions))
	w.mu.Unlock()

	all := watchRows[lockRow](ctx, w, locksSQL, pids)
	if len(all) == 0 {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	at := all[0].At
	working := -1
	for pid, s := range w.sessions {
		if s.active && s.ended.Before(asked) { // otherwise the rows may be those of an earlier transaction
			w.recordLocks(at, pid, all)
		}
		if s.active || s.ended.After(w.asked) {
			working = max(working, s.step)
			s.cpu = w.readCPU(pid)
		}
	}
	if working >= 0 {
		w.wal[working] += all[0].WAL - w.position - int64(w.idle*at.Sub(w.at).Seconds())
	}
	w.recordBlocked(at, all)
	w.at = at
	w.asked = asked
	w.position = all[0].WAL
}

// recordLocks records a session's locks. A new lock counts as taken at the previous poll.
func (w *lockWatch) recordLocks(at time.Time, pid uint32, all []lockRow) {
	s := w.sessions[pid]
	seen := map[lockName]bool{}
	for _, row := range all {
		if row.PID != pid || row.Relation == "" {
			continue
		}

		name := lockName{row.Relation, risk.ParseLock(row.Mode)}
		seen[name] = true
		l := s.locks[name]
		// Procedural code can commit between two polls. Only CONCURRENTLY and VACUUM keep their lock when they do.
		hasCommitted := l != nil && l.transaction != row.Transaction
		if hasCommitted && l.mode != risk.ShareUpdateExclusive {
			w.recordRelease(s, l)
			l = nil
		}
		if l == nil {
			if _, known := w.takenBy[name]; !known || !s.repeats {
				w.takenBy[name] = s.step
			}
			l = &lockTimes{lockName: name, step: w.takenBy[name], oid: row.OID, transaction: row.Transaction}
			s.locks[name] = l
		}

		switch {
		case !row.Granted:
			l.waits = true
			if row.Since != nil {
				l.waited = at.Sub(*row.Since)
			}
		case !l.gained:
			l.gained = true
			l.since = w.at
			l.cpu = s.cpu
			if l.since.IsZero() || l.waits {
				l.since = at
			}
		}
		l.until = at
		l.lastStep = max(l.lastStep, s.step)
	}

	for name, l := range s.locks {
		if !seen[name] {
			w.recordRelease(s, l)
		}
	}
}

func (w *lockWatch) recordRelease(s *watchedSession, l *lockTimes) {
	delete(s.locks, l.lockName)
	w.recordLockSpans(l)
	if old := w.strongest[l.step]; old == nil || l.stronger(old) > 0 {
		w.strongest[l.step] = l
	}

	if l.mode == risk.RowExclusive {
		w.written.held[l.oid] += l.held()
	}

	key := holdKey{l.step, l.lockName}
	if l.mode >= risk.RowExclusive && l.held() > w.holds[key].Held {
		w.holds[key] = judge.LockHold{Step: l.step, FirstStep: s.firstStep, LastStep: l.lastStep, OID: l.oid, Relation: l.relation,
			Mode: l.mode, Held: l.held(), Released: w.asked.Add(l.until.Sub(w.at)), Used: s.cpu.Since(l.cpu)}
		s.longest = append(s.longest, key)
	}

	canRewrite := l.gained && l.mode > risk.RowExclusive
	old := s.writers[l.relation]
	isStrongest := old == nil || l.stronger(old) > 0
	if canRewrite && isStrongest {
		s.writers[l.relation] = l
	}
}

// recordBlocked records the load's calls that wait for the migration, directly or behind other waiters.
func (w *lockWatch) recordBlocked(at time.Time, all []lockRow) {
	blocker := maps.Clone(w.sessions)
	for grown := true; grown; {
		grown = false
		for _, row := range all {
			for _, pid := range row.Behind {
				if blocker[row.PID] == nil && blocker[pid] != nil {
					blocker[row.PID] = blocker[pid]
					grown = true
				}
			}
		}
	}

	waiting := 0
	culprit := 0
	for _, row := range all {
		isBlockedCall := row.Load && blocker[row.PID] != nil
		isWaiting := !row.Granted && row.Since != nil
		if !isBlockedCall || !isWaiting {
			continue
		}
		waiting++
		key := fmt.Sprint(row.PID, row.Since.UnixMicro())
		if w.blocks[key] == nil {
			w.blocks[key] = &blockedCall{step: blocker[row.PID].culprit(row.Relation)}
		}
		w.blocks[key].took = at.Sub(*row.Since)
		culprit = w.blocks[key].step
	}
	if waiting >= w.full && !w.at.IsZero() {
		w.stalled[culprit] += at.Sub(w.at)
	}
}

// culprit returns the step that took the strongest lock on a table, or else the current step.
func (s *watchedSession) culprit(relation string) int {
	step := s.step
	strongest := risk.NoLock
	for name, l := range s.locks {
		if name.relation == relation && name.mode > strongest {
			step = l.step
			strongest = name.mode
		}
	}
	return step
}

// endTransaction records the released locks and the rewritten files of a session's transaction.
func (w *lockWatch) endTransaction(ctx context.Context, pid uint32) {
	w.mu.Lock()
	s := w.sessions[pid]
	if s == nil || !s.active {
		w.mu.Unlock()
		return
	}

	s.ended = time.Now()
	if len(s.locks) > 0 {
		s.cpu = w.readCPU(pid)
	}
	for _, l := range s.locks {
		l.until = w.at.Add(s.ended.Sub(w.asked)) // the server's clock may be shifted to the horizon
		w.recordRelease(s, l)
	}
	for _, key := range s.longest { // an implicit transaction releases its locks before it reports its rows
		hold := w.holds[key]
		name := lexer.Scan(key.relation)
		hold.Rows = s.rows[name[len(name)-1].Value]
		w.holds[key] = hold
	}

	finished := *s
	clear(s.rows)
	s.active = false
	s.polled = false
	s.creations = 0
	s.longest = nil
	s.writers = map[string]*lockTimes{}
	s.rewriters = map[uint32]int{}
	w.mu.Unlock()

	if finished.polled || len(finished.writers) > 0 {
		w.recordRewrites(ctx, finished)
		w.recordGaps(ctx)
	}
}

// fill adds the observations to the steps, after the watch has stopped. rate is the number of calls per second that
// cannot start while all load sessions wait.
func (w *lockWatch) fill(steps []judge.Step, rate float64) {
	for i, l := range w.strongest {
		s := &steps[i]
		s.Mode = l.mode
		s.Lock = s.Mode.String() + " on " + l.relation
		s.Waited = report.Milliseconds(l.waited)
		s.Held = report.Milliseconds(l.held())
	}
	for i, bytes := range w.wal {
		steps[i].WAL = max(0, bytes)
	}
	for i, bytes := range w.rewritten {
		steps[i].Rewritten = bytes
	}
	for _, b := range w.blocks {
		steps[b.step].Blocked++
		steps[b.step].LongestBlock = max(steps[b.step].LongestBlock, report.Milliseconds(b.took))
	}
	for step, d := range w.stalled {
		steps[step].Blocked += int64(rate * d.Seconds())
	}
}

func (l *lockTimes) held() time.Duration {
	if !l.gained {
		return 0
	}
	return max(0, l.until.Sub(l.since))
}
