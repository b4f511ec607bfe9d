package release

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/rehearsal"
	"foreshadow/forecast/risk"
	"foreshadow/sql/sqlerr"
)

// maxCommandSteps bounds a command's report. Further statements of each kind share one step.
const maxCommandSteps = 5000

// statementGroup is one step of a command: all calls of statements that have the same shape.
type statementGroup struct {
	step        int
	kind        statementKind
	phase, text string
	duration    time.Duration
	calls, rows int64
	failures    int64
	lastError   *pgconn.PgError

	transactions int
	committed    bool // in at least one of them
}

// commandLog records what the sessions of a command do.
type commandLog struct {
	locks *lockWatch
	calls atomic.Int64

	mu                     sync.Mutex // also guards the groups' counters
	groups                 []*statementGroup
	byShape                map[string]*statementGroup
	sessions, transactions int
	failed                 *statementGroup // has the latest error, and has not succeeded since
	abandoned              *statementGroup // its session ended before its change was committed
}

// commandSession implements inside.Observer.
type commandSession struct {
	log    *commandLog
	pid    uint32
	number int

	transaction int                      // its number; 0 outside a transaction
	succeeded   map[*statementGroup]bool // the groups with a successful call in the transaction
	lastChange  *statementGroup          // of the transaction
	aborted     bool                     // the transaction cannot commit

	last    *statementGroup // the latest statement other than transaction control
	begun   time.Time       // when last began; zero after its end
	precise bool            // the locks are polled before and after last
	ran     bool            // last was not only prepared
}

func (l *commandLog) openSession(pid uint32) *commandSession {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sessions++
	return &commandSession{log: l, pid: pid, number: l.sessions, succeeded: map[*statementGroup]bool{}}
}

func (s *commandSession) Begin(ctx context.Context, sql string) {
	kind, shape := classifyStatement(sql)
	if kind == transactionControl || s.last == nil && strings.HasSuffix(sql, conninfo.Own) { // the checks of test --fix
		return
	}

	s.enterGroup(kind, shape, sql)
	switch {
	case s.precise:
		s.log.locks.begin(ctx, s.pid, s.last.step)
	case kind == reading && s.lastChange != nil: // row locks and WAL belong to the change
		s.log.locks.repeat(s.pid, s.lastChange.step)
	default:
		s.log.locks.repeat(s.pid, s.last.step)
	}
	s.begun, s.ran = time.Now(), false
}

// enterGroup makes a statement's group the session's last one, and creates it if necessary.
func (s *commandSession) enterGroup(kind statementKind, shape, sql string) {
	l := s.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.transaction == 0 {
		l.transactions++
		s.transaction = l.transactions
	}

	if l.byShape[shape] == nil && len(l.groups) >= maxCommandSteps {
		shape, sql = fmt.Sprint(kind), "/* further statements */"
	}
	group := l.byShape[shape]
	if group == nil {
		group = &statementGroup{step: len(l.groups), kind: kind, text: reportedText(sql),
			phase: fmt.Sprintf("migration, session %d, transaction %d", s.number, s.transaction)}
		l.groups, l.byShape[shape] = append(l.groups, group), group
	}

	// Polling around each call of a backfill would make it hold its locks many times longer.
	s.last, s.precise = group, group.calls == 0 || kind == schemaChange
	if kind >= rowChange {
		s.lastChange = group
	}
}

func (s *commandSession) Complete(tag pgconn.CommandTag) {
	// After ROLLBACK TO SAVEPOINT, which has the same tag, the next statement resets this.
	s.aborted = tag.String() == "ROLLBACK"
	if s.begun.IsZero() {
		return
	}

	s.log.locks.recordRows(s.pid, s.last.text, tag)

	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	s.ran, s.succeeded[s.last] = true, true
	s.last.rows += tag.RowsAffected()
	if s.log.failed == s.last {
		s.log.failed = nil
	}
}

func (s *commandSession) Fail(err *pgconn.PgError) {
	s.aborted = true
	group := s.last
	if s.begun.IsZero() && s.lastChange != nil { // a deferred check at COMMIT
		group = s.lastChange
	}
	if group == nil || err.Code == sqlerr.InFailedTransaction {
		return
	}

	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	s.ran, s.log.failed, group.lastError = true, group, err
	group.failures++
}

func (s *commandSession) End(ctx context.Context) {
	if s.begun.IsZero() {
		return
	}

	s.log.mu.Lock()
	s.last.duration += time.Since(s.begun)
	if s.ran {
		s.last.calls++
		s.log.calls.Add(1)
	}
	s.log.mu.Unlock()

	s.begun = time.Time{}
	if s.precise {
		s.log.locks.poll(ctx)
	}
}

func (s *commandSession) Idle(ctx context.Context) {
	s.log.locks.endTransaction(ctx, s.pid)

	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	for group := range s.succeeded {
		group.transactions++
		group.committed = group.committed || !s.aborted
	}
	clear(s.succeeded)
	s.transaction, s.lastChange = 0, nil
}

func (s *commandSession) close(ctx context.Context) {
	s.log.mu.Lock()
	if s.lastChange != nil {
		s.log.abandoned = s.lastChange
	} else if !s.begun.IsZero() {
		s.log.abandoned = s.last
	}
	s.log.mu.Unlock()

	s.aborted = true
	s.End(ctx)
	s.Idle(ctx)
}

func (g *statementGroup) report() rehearsal.Step {
	var detail rehearsal.Notes
	detail.AddIf(g.calls > 1 && g.transactions == 1, "%d calls in one transaction", g.calls)
	detail.AddIf(g.calls > 1 && g.transactions > 1, "%d calls in %d transactions", g.calls, g.transactions)
	detail.AddIf(g.kind == rowChange && g.rows > 1, "%d rows", g.rows)
	if g.lastError != nil {
		detail.AddIf(g.calls > 1, "%d failed", g.failures)
		detail = append(detail, refusal(g.lastError))
	}
	return rehearsal.Step{Phase: g.phase, Text: g.text, Duration: rehearsal.Milliseconds(g.duration),
		Detail: detail.String()}
}

// runCommand observes the client's command and adds its steps to the report.
func (t *release) runCommand(ctx context.Context, locks *lockWatch) error {
	log := &commandLog{locks: locks, byShape: map[string]*statementGroup{}}
	status, err := t.command.serve(ctx, t, log)
	if err != nil {
		return err
	}

	var changes []string
	for _, group := range log.groups {
		t.report.Steps = append(t.report.Steps, group.report())
		if group.kind >= rowChange {
			changes = append(changes, group.text)
		}
	}
	if script, err := risk.Parse(strings.Join(changes, "\n;")); err == nil {
		t.script = script
	}

	if status != 0 && !wasKilled(status) && log.failed != nil {
		t.refused, t.refusedStep = log.failed.lastError, log.failed.step
		t.report.Steps[t.refusedStep].Verdict = rehearsal.Fail
	} else if verdict, reason := log.judgeExit(status); verdict != rehearsal.Pass {
		t.report.Steps, t.stopped = append(t.report.Steps, rehearsal.NewCheck("command", verdict, reason)), true
	} else {
		t.summary.AddIf(len(changes) == 0, "the command sent only queries, so it may have had no migration to apply")
	}
	return nil
}

// signalStatus is what a shell adds to the number of the signal that ended a command.
const signalStatus = 128

func wasKilled(status int) bool { return status > signalStatus && status <= signalStatus+64 }

// judgeExit decides whether the command has applied its migration to the copy.
func (l *commandLog) judgeExit(status int) (verdict, reason string) {
	switch {
	case l.sessions == 0:
		return rehearsal.Unknown, fmt.Sprintf("the command never connected to the copy (exit status %d); "+
			"it must take its database from DATABASE_URL or the PG* variables", status)
	case wasKilled(status):
		return rehearsal.Unknown, fmt.Sprintf("the command was killed by signal %d", status-signalStatus)
	case status != 0:
		return rehearsal.Fail, fmt.Sprintf("the command exited with status %d; see its output", status)
	case len(l.groups) == 0:
		return rehearsal.Unknown, "the command connected to the copy, but sent no statement"
	case l.abandoned != nil:
		return rehearsal.Unknown, "the command disconnected without committing " + rehearsal.OneLine(l.abandoned.text)
	}

	// Some tools, such as psql, exit with 0 after an error. Others probe for their history table with a query.
	for _, group := range l.groups {
		isProbe := group.kind == reading && group.lastError != nil && group.lastError.Code == sqlerr.UndefinedTable
		if group.lastError != nil && !group.committed && !isProbe {
			return rehearsal.Unknown,
				"the command ignored an error of " + rehearsal.OneLine(group.text) + ": " + refusal(group.lastError)
		}
	}
	for _, group := range l.groups {
		if group.kind >= rowChange && group.calls > 0 && !group.committed {
			return rehearsal.Unknown, "the command rolled back " + rehearsal.OneLine(group.text)
		}
	}
	return rehearsal.Pass, ""
}
