package table

import (
	_ "embed"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Mark is a time at which the primary's catalog was seen, by position and by clock.
type Mark struct {
	LSN  history.LSN
	Time time.Time
}

// After says that a mark is later than another one; the clock goes on while the log stands still.
func (m Mark) After(o Mark) bool { return m.LSN > o.LSN || m.LSN == o.LSN && m.Time.After(o.Time) }

// notAfter says that a point in time is not after a mark. As a position PostgreSQL tells the byte after the last one
// that its log has.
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

// Log is what a table must know of the change log to find a point in time in its own history.
type Log struct {
	Read   Read               // what is committed of it
	Commit history.LSN        // the last one that is stored
	End    func() history.LSN // the last position that may be asked for
	Fetch  func(*Away) string // the table function that reads a file, which is fetched before the query begins
}

// disorder is by how much commit times can be out of the log's order while the primary's clock is right.
const disorder = time.Minute

// Read reads rows by a statement. All of them should see the same log.
type Read func(sql string, args ...any) ([][]any, error)

// LastCommit finds the last commit at or before a time, in the log's order; it is zero if there is none. Where commit times
// are far out of order the clock was wrong, and the fewest commits are taken to have a wrong time. The time that comes with
// it is the latest of what had committed by then.
func LastCommit(read Read, at time.Time) (Mark, error) {
	m, disordered, err := lastCommit(read, at)
	if err != nil || !disordered {
		return m, err
	}
	return marked(read(disorderedSQL, at, at.Add(disorder), time.Now()))
}

// SurelyCommitted is LastCommit for what cannot be undone: no commit counts that follows one of a later time, unless that
// lies in the future.
func SurelyCommitted(read Read, at time.Time) (Mark, error) {
	m, _, err := lastCommit(read, at)
	return m, err
}

// lastCommit reads only the part of the log around the time, however long the log is. DuckDB passes over row groups by their
// least and greatest values, but only for a constant and for the first row of an order, so each bound is found by a statement
// of its own.
func lastCommit(read Read, at time.Time) (m Mark, disordered bool, err error) {
	bound := func(otherwise history.LSN, sql string, args ...any) uint64 {
		var rows [][]any
		if err == nil {
			rows, err = read(sql, args...)
		}
		if len(rows) == 0 {
			return uint64(otherwise)
		}
		return uint64(rows[0][0].(int64))
	}
	later := bound(^history.LSN(0), "SELECT lsn FROM log WHERE commit_time > $1 AND commit_time <= $2 ORDER BY lsn LIMIT 1",
		at.Add(disorder), time.Now())
	// not of the view, which DuckDB would read from its beginning; what it has besides is older
	near := bound(0, "SELECT lsn FROM changes WHERE commit_time <= $1 AND lsn < $2 ORDER BY commit_time DESC LIMIT 1", at, later)
	if err != nil {
		return m, false, err
	}
	rows, err := read(lastCommitSQL, at, later, near)
	if m, err = marked(rows, err); err == nil {
		disordered, _ = rows[0][2].(bool)
	}
	return m, disordered, err
}

const lastRenewalSQL = "SELECT max(lsn), max(read_at) FROM renewals WHERE read_at <= $1"

// LastRenewal is when any table was last read again and differed, at or before a time; zero if none was.
func LastRenewal(read Read, at time.Time) (Mark, error) { return marked(read(lastRenewalSQL, at)) }

// marked is a row of a position and a time.
func marked(rows [][]any, err error) (m Mark, _ error) {
	if err == nil && rows[0][0] != nil {
		m = Mark{LSN: history.LSN(rows[0][0].(int64)), Time: duckdb.Time(rows[0][1])}
	}
	return m, err
}

//go:embed lastcommit.sql
var lastCommitSQL string

//go:embed disordered.sql
var disorderedSQL string

// LastCommit is the position of the last commit at or before a time; 0 if there is none.
func (l Log) LastCommit(at time.Time) (history.LSN, error) {
	m, err := LastCommit(l.Read, at)
	return m.LSN, err
}

// empty says that there is no commit after a position, up to another one.
func (l Log) empty(after, upTo history.LSN) (bool, error) {
	rows, err := l.Read("SELECT 1 FROM log WHERE lsn > $1 AND lsn <= $2 LIMIT 1", uint64(after), uint64(upTo))
	return len(rows) == 0, err
}

// Epoch is a stretch in which a table had one shape, kept in one generation: surely from In to Last. Between its Last
// and the next one's In the columns changed, and it is not known when; a zero Last says that the epoch lasts.
type Epoch struct {
	Version  int32
	N        int // the generation
	In, Last Mark
}

// Epochs are a table's, oldest first.
type Epochs []Epoch

// Last is the current one, nil before the first copy.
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

// begun is the position at which a generation, or the first one after it that was in use, took over the rows; no bound
// where there is none.
func (all Epochs) begun(n int) history.LSN {
	for _, e := range all {
		if e.N >= n {
			return e.In.LSN
		}
	}
	return ^history.LSN(0)
}

// left is the position at which a generation was left; no bound while it is in use.
func (all Epochs) left(n int) history.LSN { return all.begun(n + 1) }

// lastSeen is the last position and the last time at which a table surely had its current shape.
func (t *Table) lastSeen(looked Mark) Mark {
	m := Mark{LSN: t.Since, Time: t.SinceTime}
	if e := t.Epochs.Last(); e != nil {
		m = e.In
	}
	for _, o := range []Mark{looked, t.Used} {
		m.LSN = max(m.LSN, o.LSN)
		if o.Time.After(m.Time) {
			m.Time = o.Time
		}
	}
	return m
}

// turn ends a table's epoch at the time that it was last seen in, and begins the one of its current generation and
// version. A table that counted as dropped is back, as it can be once the primary was put back to an earlier state.
func (t *Table) turn(last, in Mark) {
	if e := t.Epochs.Last(); e != nil && t.Dropped != 0 {
		t.Gaps = append(t.Gaps, gap{From: e.Last, To: in})
	} else if e != nil {
		e.Last = last
	}
	t.Dropped = 0
	t.Epochs = append(t.Epochs, Epoch{Version: t.Version, N: t.Current().N, In: in})
	if t.Since == 0 {
		t.Since, t.SinceTime = in.LSN, in.Time
	}
}

func (t *Table) shapeOf(i int) *change.Relation { return t.ShapeVersion(t.Epochs[i].Version) }

// certain says that a point in time lies where an epoch's shape is known to have been in force.
func (t History) certain(i int, a history.AsOf) error {
	e := &t.Epochs[i]
	if a == (history.AsOf{}) || i == len(t.Epochs)-1 && t.Dropped == 0 || notAfter(a, e.Last) {
		return nil
	}
	what, to := "dropped", t.gone()
	if i < len(t.Epochs)-1 {
		if alike(t.shapeOf(i), t.shapeOf(i+1)) {
			return nil
		}
		what, to = "altered", t.Epochs[i+1].In
	}
	return sqlerr.New(sqlerr.SnapshotTooOld, "the columns of table %q at this AS OF time are not known",
		t.shapeOf(i).Name).
		WithDetail("The table was %s between %s (%s) and %s (%s).", what, precise(e.Last.Time), e.Last.LSN,
			precise(to.Time), to.LSN).
		WithHint("Use an AS OF time before or after.")
}

// gone is when a dropped table was noticed to be missing.
func (t *Table) gone() Mark { return Mark{LSN: t.Dropped, Time: t.DroppedTime} }

// hidden says in which gap a point in time lies, if in one.
func (t *Table) hidden(a history.AsOf) *gap {
	for i := range t.Gaps {
		if g := &t.Gaps[i]; !notAfter(a, g.From) && !notBefore(a, g.To) {
			return g
		}
	}
	return nil
}

// within finds the position and the epoch of a point in time at which a table surely was there in a known shape.
func (t History) within(a history.AsOf) (at history.LSN, i int, err error) {
	if at, err = t.position(a); err != nil {
		return 0, 0, err
	}
	if t.Dropped != 0 && (a == (history.AsOf{}) || notBefore(a, t.gone())) {
		return 0, 0, sqlerr.New(sqlerr.UndefinedTable, "table %q was dropped before this AS OF time", t.Shape().Name).
			WithHint("Use an AS OF time before %s.", precise(t.DroppedTime))
	}
	i = t.Epochs.at(at)
	return at, i, t.certain(i, a)
}

// position finds the position of a point in time and checks that it lies within the table's history.
func (t History) position(a history.AsOf) (history.LSN, error) {
	if len(t.Epochs) == 0 { // what there is was another table's, which had the number before
		return 0, sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q", t.Shape().Name)
	}
	if g := t.hidden(a); g != nil {
		return 0, t.notKnown(g)
	}
	at := a.LSN
	if a == (history.AsOf{}) { // now
		return max(t.log.Commit, t.Epochs[len(t.Epochs)-1].In.LSN, t.Renewed.LSN), nil
	}
	if !a.Time.IsZero() {
		if err := RefuseFuture(a); err != nil {
			return 0, err
		}
		if a.Time.Before(t.SinceTime) {
			return 0, t.TooOld()
		}
		if at == 0 {
			var err error
			if at, err = t.log.LastCommit(a.Time); err != nil {
				return 0, err
			}
		}
		at = max(at, t.Since)
		for _, e := range t.Epochs {
			if notBefore(a, e.In) {
				at = max(at, e.In.LSN) // a copy and a change of columns count, even though no commit has followed them
			}
		}
		if notBefore(a, t.Renewed) {
			return max(at, t.Renewed.LSN), nil
		}
		m, err := marked(t.log.Read(lastRenewalSQL+" AND oid = $2", a.Time, t.OID))
		return max(at, m.LSN), err
	}
	if at < t.Since {
		return 0, t.TooOld()
	}
	if end := t.log.End(); at > end {
		return 0, sqlerr.New(sqlerr.SnapshotTooOld, "position %s has not been captured yet", at).
			WithDetail("The last captured position is %s.", end)
	}
	return at, nil
}

// RefuseFuture refuses the future.
func RefuseFuture(a history.AsOf) error {
	if !a.Time.After(time.Now()) {
		return nil
	}
	return sqlerr.New(sqlerr.SnapshotTooOld, "AS OF time %s is in the future", a.Time.Format(time.RFC3339)).
		WithHint("To query a forecast state, use CREATE PREDICTIVE INSTANCE.")
}

// notKnown is the error for a time within a gap.
func (t History) notKnown(g *gap) error {
	return sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q between %s and %s", t.Shape().Name,
		precise(g.From.Time), precise(g.To.Time)).
		WithDetail("Changes between positions %s and %s are not known, so the table was copied again.", g.From.LSN,
			g.To.LSN).
		WithHint("See foreshadow.capture_gaps for the reason, and foreshadow.change_log for the changes that are known.")
}

// precise writes a time as PostgreSQL does, to the microsecond.
func precise(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000000+00") }

// TooOld is the error for a time before the history.
func (t *Table) TooOld() error {
	return sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q before %s", t.Shape().Name, precise(t.SinceTime)).
		WithDetail("It begins at position %s.", t.Since).WithHint("Use a later AS OF time.")
}
