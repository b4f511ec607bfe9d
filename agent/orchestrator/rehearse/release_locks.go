package rehearse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/cluster/pace"
	"foreshadow/forecast/risk"
)

// lockPollInterval is the polling interval for locks, and so the precision of lock times. Locks are also polled after
// each statement, so that short statements are not missed.
const lockPollInterval = 10 * time.Millisecond

// lockName identifies a lock by relation and pg_locks mode. The names of indexes and sequences have their kind as a
// prefix.
type lockName struct{ relation, mode string }

// onTable reports whether the lock is on a table. The prefixes are unambiguous because table names with a space are
// quoted.
func (n lockName) onTable() bool {
	return !strings.HasPrefix(n.relation, "index ") && !strings.HasPrefix(n.relation, "sequence ")
}

// stronger compares locks by mode, then prefers locks on tables, then locks held longer.
func (l *lockTimes) stronger(than *lockTimes) int {
	table := func(l *lockTimes) int { return map[bool]int{true: 1}[l.onTable()] }
	return cmp.Or(cmp.Compare(risk.ParseLock(l.mode), risk.ParseLock(than.mode)), table(l)-table(than),
		cmp.Compare(l.held(), than.held()), cmp.Compare(than.relation, l.relation))
}

type lockTimes struct {
	lockName
	step          int
	since, until  time.Time
	waited        time.Duration
	waits, gained bool
}

type blockedCall struct {
	step int
	took time.Duration
}

// lockWatch polls the locks of the migration's session and the sessions that they block.
type lockWatch struct {
	pid  uint32
	full int // number of load sessions; if all wait, the load stalls

	mu       sync.Mutex // guards conn and the fields below
	conn     *pgx.Conn
	step     int
	at       time.Time // time of the last poll, by the server's clock
	asked    time.Time // start of that poll, by the agent's clock
	wal      int64
	locks    map[lockName]*lockTimes // currently held or awaited
	past     []*lockTimes
	returned int                     // entries of past that release has returned
	blocks   map[string]*blockedCall // by session and start of the wait
	stalled  map[int]time.Duration
	err      error
}

func newLockWatch(conn *pgx.Conn, pid uint32, full int) *lockWatch {
	return &lockWatch{pid: pid, full: full, conn: conn, locks: map[lockName]*lockTimes{},
		blocks: map[string]*blockedCall{}, stalled: map[int]time.Duration{}}
}

func (w *lockWatch) start(ctx context.Context) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for range pace.Ticks(running, lockPollInterval) {
			w.poll(context.WithoutCancel(ctx))
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

func (w *lockWatch) begin(ctx context.Context, step int) int64 {
	w.mu.Lock()
	w.step = step
	w.mu.Unlock()
	return w.poll(ctx)
}

// lockRow is a row of sql/release_locks.sql.
type lockRow struct {
	At             time.Time
	WAL            int64
	PID            int32 // 0 in the only row if there are no locks
	Relation, Mode string
	Granted        bool
	Since          *time.Time
	Behind         []int32
	Load           bool
}

// poll polls the locks once and returns the WAL position. The first error is kept in w.err.
func (w *lockWatch) poll(ctx context.Context) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	asked := time.Now()
	all, err := catalog.Rows[lockRow](ctx, w.conn, sqlFile("release_locks"), int32(w.pid))
	if err != nil {
		w.err = cmp.Or(w.err, fmt.Errorf("watch locks: %w", err))
		return w.wal
	}
	w.recordLocks(all[0].At, all)
	w.recordBlocked(all[0].At, all)
	w.at, w.asked, w.wal = all[0].At, asked, all[0].WAL
	return w.wal
}

// recordLocks records the migration's locks. A new lock counts as taken at the previous poll.
func (w *lockWatch) recordLocks(at time.Time, all []lockRow) {
	seen := map[lockName]bool{}
	for _, s := range all {
		if s.PID != int32(w.pid) || s.Relation == "" {
			continue
		}
		name := lockName{s.Relation, s.Mode}
		seen[name] = true
		l := w.locks[name]
		if l == nil {
			l = &lockTimes{lockName: name, step: w.step}
			w.locks[name] = l
		}
		switch {
		case !s.Granted:
			l.waits = true
			if s.Since != nil {
				l.waited = at.Sub(*s.Since)
			}
		case !l.gained:
			l.gained, l.since = true, w.at
			if l.since.IsZero() || l.waits {
				l.since = at
			}
		}
		l.until = at
	}
	for name, l := range w.locks {
		if !seen[name] {
			w.past = append(w.past, l)
			delete(w.locks, name)
		}
	}
}

// recordBlocked records the load's calls that wait for the migration, directly or behind other waiters.
func (w *lockWatch) recordBlocked(at time.Time, all []lockRow) {
	held := map[int32]bool{int32(w.pid): true}
	for grown := true; grown; {
		grown = false
		for _, s := range all {
			if !held[s.PID] && slices.ContainsFunc(s.Behind, func(pid int32) bool { return held[pid] }) {
				held[s.PID], grown = true, true
			}
		}
	}
	waiting, culprit := 0, 0
	for _, s := range all {
		if !held[s.PID] || !s.Load || s.Granted || s.Since == nil {
			continue
		}
		waiting++
		key := fmt.Sprint(s.PID, s.Since.UnixMicro())
		if w.blocks[key] == nil {
			w.blocks[key] = &blockedCall{step: w.culprit(s.Relation)}
		}
		w.blocks[key].took = at.Sub(*s.Since)
		culprit = w.blocks[key].step
	}
	if waiting >= w.full && !w.at.IsZero() {
		w.stalled[culprit] += at.Sub(w.at)
	}
}

// culprit returns the step that took the strongest lock on a table, or else the current step.
func (w *lockWatch) culprit(relation string) int {
	step, strongest := w.step, risk.NoLock
	for name, l := range w.locks {
		if name.relation == relation && risk.ParseLock(name.mode) > strongest {
			step, strongest = l.step, risk.ParseLock(name.mode)
		}
	}
	return step
}

// release records the end of a transaction and returns the locks that it held.
func (w *lockWatch) release() []*lockTimes {
	ended := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.at.Add(max(0, ended.Sub(w.asked))) // the server's clock may be shifted to the horizon
	for name, l := range w.locks {
		l.until = now
		w.past = append(w.past, l)
		delete(w.locks, name)
	}
	released := w.past[w.returned:]
	w.returned = len(w.past)
	return released
}

// writer returns the step that rewrote a table: the one with the strongest lock on it, or else the last.
func writer(locks []*lockTimes, table string, last int) int {
	step, strongest := last, risk.RowExclusive // a rewrite needs a stronger lock
	for _, l := range locks {
		if l.relation == table && l.gained && risk.ParseLock(l.mode) > strongest {
			step, strongest = l.step, risk.ParseLock(l.mode)
		}
	}
	return step
}

// fill adds the observations to the steps. rate is the number of calls per second that cannot start while all load
// sessions wait.
func (w *lockWatch) fill(steps []Step, rate float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	strongest := make([]*lockTimes, len(steps))
	for _, l := range w.past {
		if old := strongest[l.step]; old == nil || l.stronger(old) > 0 {
			strongest[l.step] = l
		}
	}
	for i, l := range strongest {
		if l != nil {
			steps[i].Lock = risk.ParseLock(l.mode).String() + " on " + l.relation
			steps[i].Waited, steps[i].Held = inMS(l.waited), inMS(l.held())
		}
	}
	for _, b := range w.blocks {
		steps[b.step].Blocked++
		steps[b.step].LongestBlock = max(steps[b.step].LongestBlock, inMS(b.took))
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
