package findings

import (
	"context"
	"fmt"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/statement"
)

// costlyStatement is a statement that does much work for its result, or approaches its timeout.
type costlyStatement struct {
	subject
	Statement     *busyStatement
	Table         usedTable
	Cause         cause
	OutgrowsCache bool // its table does so before it doubles
}

const (
	manyBlocks       = 500
	manyBlocksPerRow = 50
	batchCalls       = 4 // a day; a rarer statement is judged only by its timeout
)

// load returns the mean number of sessions that are running the statement.
func (s *busyStatement) load() float64 { return s.Rate * s.Seconds }

func (s *busyStatement) isHeavy() bool {
	isQuery := s.parsed.Kind == statement.Read || s.parsed.Kind == statement.Write
	isFrequent := s.Calls >= 20 && s.Rate*day.Seconds() > batchCalls
	isCostly := s.Blocks >= manyBlocks || s.isSlowWithoutReading()
	return isQuery && isFrequent && isCostly && (s.TimeShare >= 0.1 || s.load() >= 0.1)
}

// isSlowWithoutReading ignores statements without a table, such as pg_sleep and pg_advisory_lock, which wait on purpose.
func (s *busyStatement) isSlowWithoutReading() bool {
	return s.Seconds >= 1 && s.Blocks < manyBlocks && len(s.parsed.Relations) > 0
}

// Peak returns the duration of a slow call.
func (s *busyStatement) Peak() float64 {
	switch {
	case s.Seconds > s.Timeout: // the mean includes a role with a longer timeout
		return min(s.Slowest, s.Timeout)
	case s.Slowest > s.Timeout: // the maximum predates the timeout
		return s.Seconds
	case s.Slowest > 4*s.Seconds: // a single lock wait counts little, unlike a large tenant's regular calls
		return min(s.Slowest, s.Seconds+4*s.Deviation)
	}
	return max(s.Slowest, s.Seconds)
}

// checkCost adds at most one finding for a statement.
func checkCost(ctx context.Context, f *finder, s *busyStatement) error {
	isDump := strings.HasPrefix(s.Text, "COPY ") && strings.Contains(s.Text, " TO stdout") // pg_dump disables its timeout
	mayTimeOut := s.Timeout > 0 && s.Peak() >= s.Timeout/10 && !isDump
	if !mayTimeOut && !s.isHeavy() {
		return nil
	}
	table, err := readMainTable(ctx, f, s)
	if err != nil {
		return err
	}

	c := &costlyStatement{Statement: s, Table: table, Cause: likelyCause(s, table)}
	if mayTimeOut && c.judgeTimeout(f) {
		return nil
	}
	if s.isHeavy() {
		c.judgeWork(f)
	}
	return nil
}

func (c *costlyStatement) object() string {
	return statementObject(c.Table.Object, c.Statement.QueryID)
}

// growth forecasts when the work per call has grown by a factor: by its trend, or else with the table that it scans.
func (c *costlyStatement) growth(f *finder, factor float64) (l forecast.Limit) {
	s := c.Statement
	if blocks := s.rising(func(d dailyCost) float64 { return d.Blocks }); blocks != nil {
		l, _ = Extrapolate(l, blocks, (factor-1)*s.Blocks)
	} else if c.Table.isScannedBy(s) {
		l = f.tableGrowth(c.Table.Object, factor)
	}
	return l
}

// judgeTimeout reports whether it has added a finding.
func (c *costlyStatement) judgeTimeout(f *finder) bool {
	s := c.Statement
	used := s.Peak() / s.Timeout
	reached := c.growth(f, 1/used)

	// Durations vary more than blocks, so their own trend counts only near the limit.
	if seconds := s.rising(func(d dailyCost) float64 { return d.Seconds }); seconds != nil && used >= 0.5 {
		if l, _ := Extrapolate(reached, seconds, s.Timeout-s.Peak()); forecast.CompareDates(l.P50, reached.P50) < 0 {
			reached = l
		}
	}
	if used < 0.8 && !f.within(reached.P50, 90*day) {
		return false
	}

	about := privateSubject("statement_timeout", c.object(), Warning, 0)
	f.dateAs(&about, reached)
	if !about.Limit.P10.IsZero() {
		about.severity = Critical // the date decides
	} else if used >= 0.95 {
		about.Limit.P10, about.Limit.P50 = f.At, time.Time{}
	}
	f.add("statement_timeout", c, about)
	return true
}

func (c *costlyStatement) judgeWork(f *finder) {
	s, t := c.Statement, c.Table
	isWasteful := s.Blocks >= manyBlocksPerRow*s.Rows || t.isScannedBy(s) && s.Rows <= t.Rows/100
	if !isWasteful && c.Cause != littleReading && !s.hasDoubled() && !f.within(c.growth(f, 2).P50, 90*day) {
		return
	}
	if c.Cause == oldCounters && t.hasProposedIndex() {
		f.list.Note("Statement %s was not judged, because its counters may predate index %s. Reset them.", c.object(), t.Index)
		return
	}

	factor := 2.0
	if c.OutgrowsCache = t.isScannedBy(s) && t.Pages < t.CachePages && t.CachePages < factor*t.Pages; c.OutgrowsCache {
		factor = t.CachePages / t.Pages
	}
	reached := c.growth(f, factor)
	about := privateSubject(string(statement.GrowingWork), c.object(), Info, 0)
	getsSlow := s.Seconds >= 1 && f.within(reached.P50, horizon) || s.Seconds >= 0.1 && s.hasDoubled()
	if c.Cause != oldCounters && (s.load() >= 0.01 || getsSlow || c.Cause == littleReading) {
		about.severity = Warning
	}
	f.dateAs(&about, reached)
	f.add("heavy_statement", c, about)
	c.mergeByIndex(f)
}

// mergeByIndex folds the finding that was just added into an earlier one that proposes the same index. For example,
// each length of an IN list is a separate statement.
func (c *costlyStatement) mergeByIndex(f *finder) {
	if c.Cause != missingIndex || f.isAcknowledged(c.object()) || !f.list.has(c.Limit.Kind, c.object()) {
		return
	}
	all := f.list.Findings
	last := len(all) - 1
	index := c.Table.Name + c.Table.NewIndex().Method
	first, isKnown := f.missingIndexes[index]
	isMoreSevere := all[first].Severity == Info && all[last].Severity != Info
	if !isKnown || isMoreSevere || forecast.CompareDates(all[last].Early, all[first].Early) < 0 {
		f.missingIndexes[index] = last
		return
	}

	all[first].Evidence += fmt.Sprintf(" Statement %d needs the same index.", c.Statement.QueryID)
	f.list.Findings = all[:last]
}
