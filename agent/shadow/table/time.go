package table

import (
	_ "embed"
	"math"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Mark is a point in time on the primary, as both an LSN and a clock time.
type Mark struct {
	LSN  history.LSN
	Time time.Time
}

// After reports whether m is later than o. The time breaks ties, because it advances while the WAL is idle.
func (m Mark) After(o Mark) bool { return m.LSN > o.LSN || m.LSN == o.LSN && m.Time.After(o.Time) }

// covering returns the greater LSN and the later time of two marks.
func (m Mark) covering(o Mark) Mark {
	if m.LSN = max(m.LSN, o.LSN); o.Time.After(m.Time) {
		m.Time = o.Time
	}
	return m
}

// notAfter reports whether a point in time is not after a mark. PostgreSQL reports the LSN after the last WAL byte.
func notAfter(a history.AsOf, m Mark) bool {
	if a.Time.IsZero() {
		return a.LSN <= m.LSN+1
	}
	return !a.Time.After(m.Time)
}

func notBefore(a history.AsOf, m Mark) bool {
	if a.Time.IsZero() {
		return a.LSN >= m.LSN
	}
	return !a.Time.Before(m.Time)
}

// Log is the access to the change log that a table needs to resolve a point in time.
type Log struct {
	Read   Read                        // reads the committed change log
	Commit history.LSN                 // the last stored commit
	Stream history.LSN                 // the position of the stream; at most End
	End    func() history.LSN          // the last LSN that may be queried
	Fetch  func(*OffloadedFile) string // returns SQL that reads a file, and has the file fetched
}

// maxCommitDisorder is how far commit times can be out of LSN order while the primary's clock is correct.
const maxCommitDisorder = time.Minute

// Read runs a query. All calls should see the same state of the change log.
type Read func(sql string, args ...any) ([][]any, error)

// LastCommit returns the last commit, in LSN order, at or before a time, or zero. If commit times are far out of order,
// the clock was wrong, and as few commits as possible are assumed to have a wrong time. The returned time is the latest
// commit time up to that LSN.
func LastCommit(read Read, at time.Time) (Mark, error) {
	m, disordered, err := lastCommit(read, at)
	if err != nil || !disordered {
		return m, err
	}
	return scanMark(read(disorderedSQL, at, at.Add(maxCommitDisorder), time.Now()))
}

// SurelyCommitted is a conservative LastCommit for irreversible actions. It excludes commits that follow one with a
// later time, unless that time is in the future.
func SurelyCommitted(read Read, at time.Time) (Mark, error) {
	m, _, err := lastCommit(read, at)
	return m, err
}

// lastCommit reads only the part of the change log around a time. DuckDB skips row groups by their minimum and maximum,
// but only for a constant bound or a top-1 query, so each bound is found by a separate statement.
func lastCommit(read Read, at time.Time) (m Mark, disordered bool, err error) {
	later, near := uint64(math.MaxUint64), uint64(0)
	if err := duckdb.First(read("SELECT lsn FROM log WHERE commit_time > $1 AND commit_time <= $2 ORDER BY lsn LIMIT 1",
		at.Add(maxCommitDisorder), time.Now())).Scan(&later); err != nil {
		return m, false, err
	}
	// Avoid the view log, which DuckDB would scan from the start. Its extra rows are older.
	if err := duckdb.First(read("SELECT lsn FROM changes WHERE commit_time <= $1 AND lsn < $2 ORDER BY commit_time DESC LIMIT 1",
		at, later)).Scan(&near); err != nil {
		return m, false, err
	}
	rows, err := read(lastCommitSQL, at, later, near)
	if m, err = scanMark(rows, err); err == nil {
		disordered, _ = rows[0][2].(bool)
	}
	return m, disordered, err
}

const lastRenewalSQL = "SELECT max(lsn), max(read_at) FROM renewals WHERE read_at <= $1"

// LastRenewal returns the last renewal that changed any table at or before a time, or zero.
func LastRenewal(read Read, at time.Time) (Mark, error) { return scanMark(read(lastRenewalSQL, at)) }

func scanMark(rows [][]any, err error) (m Mark, _ error) {
	if err == nil && rows[0][0] != nil {
		m = Mark{LSN: history.LSN(rows[0][0].(int64)), Time: duckdb.Time(rows[0][1])}
	}
	return m, err
}

//go:embed lastcommit.sql
var lastCommitSQL string

//go:embed disordered.sql
var disorderedSQL string

// LastCommit returns the LSN of the last commit at or before a time, or 0.
func (l Log) LastCommit(at time.Time) (history.LSN, error) {
	m, err := LastCommit(l.Read, at)
	return m.LSN, err
}

// empty reports whether there is no commit after one LSN and up to another.
func (l Log) empty(after, upTo history.LSN) (bool, error) {
	rows, err := l.Read("SELECT 1 FROM log WHERE lsn > $1 AND lsn <= $2 LIMIT 1", uint64(after), uint64(upTo))
	return len(rows) == 0, err
}

// Epoch is a period in which a table had one definition and one generation, certainly from In to Last. The definition
// changed at an unknown time between Last and the next epoch's In. Last is zero for the current epoch.
type Epoch struct {
	Version  int32
	N        int // the generation
	In, Last Mark
}

// Epochs lists a table's epochs, oldest first.
type Epochs []Epoch

// Last returns the current epoch, or nil before the first copy.
func (all Epochs) Last() *Epoch {
	if len(all) == 0 {
		return nil
	}
	return &all[len(all)-1]
}

func (all Epochs) at(lsn history.LSN) int {
	i := len(all) - 1
	for i > 0 && lsn < all[i].In.LSN {
		i--
	}
	return i
}

// begun returns the LSN at which generation n, or the first one used after it, took over, or else the maximum LSN.
func (all Epochs) begun(n int) history.LSN {
	for _, e := range all {
		if e.N >= n {
			return e.In.LSN
		}
	}
	return ^history.LSN(0)
}

// left returns the LSN at which generation n was replaced, or the maximum LSN if it is current.
func (all Epochs) left(n int) history.LSN { return all.begun(n + 1) }

// lastSeen returns the last LSN and time at which the table certainly had its current definition.
func (t *Table) lastSeen(looked Mark) Mark {
	m := Mark{LSN: t.Since, Time: t.SinceTime}
	if e := t.Epochs.Last(); e != nil {
		m = e.In
	}
	return m.covering(looked).covering(t.Used)
}

// beginEpoch ends the current epoch at last, and begins one for the current generation and version. It also revives a dropped
// table, which can return after the primary was restored.
func (w Writer) beginEpoch(last, in Mark) {
	if e := w.t.Epochs.Last(); e != nil && w.t.Dropped != 0 {
		w.t.Gaps = append(w.t.Gaps, gap{From: e.Last, To: in})
	} else if e != nil {
		e.Last = last
	}
	w.t.Dropped = 0
	w.t.Epochs = append(w.t.Epochs, Epoch{Version: w.t.Version, N: w.t.Current().N, In: in})
	if w.t.Since == 0 {
		w.t.Since, w.t.SinceTime = in.LSN, in.Time
	}
}

func (t *Table) shapeOf(i int) *change.Relation { return t.ShapeVersion(t.Epochs[i].Version) }

// certain fails if epoch i's definition may no longer have applied at a point in time.
func (h History) certain(i int, a history.AsOf) error {
	e := &h.t.Epochs[i]
	if a == (history.AsOf{}) || i == len(h.t.Epochs)-1 && h.t.Dropped == 0 || notAfter(a, e.Last) {
		return nil
	}
	what, to := "dropped", h.t.droppedAt()
	if i < len(h.t.Epochs)-1 {
		if alike(h.t.shapeOf(i), h.t.shapeOf(i+1)) {
			return nil
		}
		what, to = "altered", h.t.Epochs[i+1].In
	}
	return sqlerr.New(sqlerr.SnapshotTooOld, "the columns of table %q at this AS OF time are not known",
		h.t.shapeOf(i).Name).
		WithDetail("The table was %s between %s (%s) and %s (%s).", what, formatTime(e.Last.Time), e.Last.LSN,
			formatTime(to.Time), to.LSN).
		WithHint("Use an AS OF time before or after.")
}

// droppedAt returns when the table's drop was noticed.
func (t *Table) droppedAt() Mark { return Mark{LSN: t.Dropped, Time: t.DroppedTime} }

// within returns the LSN and epoch of a point in time. It fails unless the table then existed with a known definition.
func (h History) within(a history.AsOf) (at history.LSN, i int, err error) {
	if at, err = h.position(a); err != nil {
		return 0, 0, err
	}
	if h.t.Dropped != 0 && (a == (history.AsOf{}) || notBefore(a, h.t.droppedAt())) {
		return 0, 0, sqlerr.New(sqlerr.UndefinedTable, "table %q was dropped before this AS OF time", h.t.Shape().Name).
			WithHint("Use an AS OF time before %s.", formatTime(h.t.DroppedTime))
	}
	i = h.t.Epochs.at(at)
	return at, i, h.certain(i, a)
}

// position resolves a point in time to an LSN, and checks that it lies within the table's history.
func (h History) position(a history.AsOf) (history.LSN, error) {
	if len(h.t.Epochs) == 0 { // any stored data belongs to an earlier table with this OID
		return 0, sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q", h.t.Shape().Name)
	}
	if g := h.t.Gaps.at(a); g != nil {
		return 0, h.notKnown(g)
	}

	at := a.LSN
	if a == (history.AsOf{}) { // now
		return max(h.log.Commit, h.t.Epochs[len(h.t.Epochs)-1].In.LSN, h.t.Renewed.LSN), nil
	}
	if held, ok := h.t.HeldAt(a); ok {
		return held, nil
	}

	if !a.Time.IsZero() {
		if err := RefuseFuture(a); err != nil {
			return 0, err
		}
		if a.Time.Before(h.t.SinceTime) {
			return 0, h.t.TooOld()
		}
		if at == 0 {
			var err error
			if at, err = h.log.LastCommit(a.Time); err != nil {
				return 0, err
			}
		}

		at = max(at, h.t.Since)
		for _, e := range h.t.Epochs {
			if notBefore(a, e.In) {
				at = max(at, e.In.LSN) // a copy or column change counts even without a later commit
			}
		}
		if notBefore(a, h.t.Renewed) {
			return max(at, h.t.Renewed.LSN), nil
		}
		m, err := scanMark(h.log.Read(lastRenewalSQL+" AND oid = $2", a.Time, h.t.OID))
		return max(at, m.LSN), err
	}

	if at < h.t.Since {
		return 0, h.t.TooOld()
	}
	if at <= h.log.Stream { // End visits every table
		return at, nil
	}
	if end := h.log.End(); at > end {
		return 0, sqlerr.New(sqlerr.SnapshotTooOld, "position %s has not been captured yet", at).
			WithDetail("The last captured position is %s.", end)
	}
	return at, nil
}

// RefuseFuture returns an error for a time in the future.
func RefuseFuture(a history.AsOf) error {
	if !a.Time.After(time.Now()) {
		return nil
	}
	return sqlerr.New(sqlerr.SnapshotTooOld, "AS OF time %s is in the future", a.Time.Format(time.RFC3339)).
		WithHint("To query a forecast state, use CREATE PREDICTIVE INSTANCE.")
}

func (h History) notKnown(g *gap) error {
	return sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q between %s and %s", h.t.Shape().Name,
		formatTime(g.From.Time), formatTime(g.To.Time)).
		WithDetail("Changes between positions %s and %s are not known, so the table was copied again.", g.From.LSN,
			g.To.LSN).
		WithHint("See foreshadow.capture_gaps for the reason, and foreshadow.change_log for the changes that are known.")
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000000+00") }

// TooOld returns the error for a time before the table's history.
func (t *Table) TooOld() error {
	return sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q before %s", t.Shape().Name, formatTime(t.SinceTime)).
		WithDetail("The table's history begins at position %s.", t.Since).WithHint("Use a later AS OF time.")
}
