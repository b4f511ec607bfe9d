package table

import (
	"time"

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

// latest returns the greater LSN and the later time of two marks.
func (m Mark) latest(o Mark) Mark {
	m.LSN = max(m.LSN, o.LSN)
	if o.Time.After(m.Time) {
		m.Time = o.Time
	}
	return m
}

func isNow(a history.AsOf) bool { return a == history.AsOf{} }

// atOrBefore compares a point in time with a mark. PostgreSQL reports the LSN after the last WAL byte.
func atOrBefore(a history.AsOf, m Mark) bool {
	if a.Time.IsZero() {
		return a.LSN <= m.LSN+1
	}
	return !a.Time.After(m.Time)
}

func atOrAfter(a history.AsOf, m Mark) bool {
	if a.Time.IsZero() {
		return a.LSN >= m.LSN
	}
	return !a.Time.Before(m.Time)
}

// checkDefinitionKnown fails if epoch i's definition may no longer have applied at a point in time.
func (h History) checkDefinitionKnown(i int, a history.AsOf) error {
	e, isLast := &h.t.Epochs[i], i == len(h.t.Epochs)-1
	if isNow(a) || isLast && h.t.Dropped == 0 || atOrBefore(a, e.Last) {
		return nil
	}

	what, to := "dropped", h.t.droppedAt()
	if !isLast {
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

// resolveEpoch returns the LSN and epoch of a point in time. It fails unless the table then existed with a known definition.
func (h History) resolveEpoch(a history.AsOf) (at history.LSN, i int, err error) {
	if at, err = h.resolveLSN(a); err != nil {
		return 0, 0, err
	}
	if h.t.Dropped != 0 && (isNow(a) || atOrAfter(a, h.t.droppedAt())) {
		return 0, 0, sqlerr.New(sqlerr.UndefinedTable, "table %q was dropped before this AS OF time", h.t.Shape().Name).
			WithHint("Use an AS OF time before %s.", formatTime(h.t.DroppedTime))
	}
	i = h.t.Epochs.indexAt(at)
	return at, i, h.checkDefinitionKnown(i, a)
}

// resolveLSN resolves a point in time to an LSN, and checks that it lies within the table's history.
func (h History) resolveLSN(a history.AsOf) (history.LSN, error) {
	if len(h.t.Epochs) == 0 { // any stored data belongs to an earlier table with this OID
		return 0, sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q", h.t.Shape().Name)
	}
	if g := h.t.Gaps.at(a); g != nil {
		return 0, h.gapError(g)
	}

	if isNow(a) {
		return max(h.log.Commit, h.t.Epochs.Last().In.LSN, h.t.Renewed.LSN), nil
	}
	if held, ok := h.t.HeldAt(a); ok {
		return held, nil
	}
	if a.Time.IsZero() {
		return h.checkLSN(a.LSN)
	}
	return h.resolveTime(a)
}

// resolveTime returns the LSN of the last commit, copy, column change or renewal at or before a.Time. a.LSN is that
// commit if the caller has already found it.
func (h History) resolveTime(a history.AsOf) (at history.LSN, err error) {
	if err := RefuseFuture(a); err != nil {
		return 0, err
	}
	if a.Time.Before(h.t.SinceTime) {
		return 0, h.t.TooOld()
	}

	commit := a.LSN
	if commit == 0 {
		if commit, err = h.log.LastCommit(a.Time); err != nil {
			return 0, err
		}
	}
	at = max(commit, h.t.Since)
	for _, e := range h.t.Epochs {
		if atOrAfter(a, e.In) {
			at = max(at, e.In.LSN)
		}
	}

	if atOrAfter(a, h.t.Renewed) {
		return max(at, h.t.Renewed.LSN), nil
	}
	renewal, err := scanMark(h.log.Read(lastRenewalSQL+" AND oid = $2", a.Time, h.t.OID))
	return max(at, renewal.LSN), err
}

// checkLSN returns an LSN if it has been captured and has not expired.
func (h History) checkLSN(at history.LSN) (history.LSN, error) {
	if at < h.t.Since {
		return 0, h.t.TooOld()
	}
	if at <= h.log.Stream { // avoids End, which visits every table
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

func (h History) gapError(g *gap) error {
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
