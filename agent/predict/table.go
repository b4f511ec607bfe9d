package predict

import (
	"slices"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// minDays is how many days of history are needed to trust its changes.
const minDays = 14

// table is one captured table. Its history is daily and ends with the current row count; it is empty if the past is
// unknown.
type table struct {
	relation           string
	rows               float64
	heap, index, toast amount
	history            forecast.Series
	doubt              float64 // rows a day by which deleted rows may distort the growth in created-at columns
	insertOnly         bool    // it is not known to have lost a row
	columns            []columnUse
	parent             *table // followed if there is no history
}

// amount is how much a table has of something now, and takes for each row.
type amount struct{ now, perRow float64 }

// hasHistory reports whether the history is long enough to forecast from.
func (t *table) hasHistory() bool { return len(t.history.Values) >= minDays }

// past is the table's own history, or its parent's in proportion.
func (t *table) past() forecast.Series {
	if t.hasHistory() || t.parent == nil {
		return t.history
	}
	s := t.parent.history
	s.Values = times(s.Values, t.rows/t.parent.rows)
	return s
}

// amounts are a table's rows and sizes in bytes.
var amounts = []struct {
	series.Measure
	of func(*table) amount
}{
	{series.VolumeRows, func(t *table) amount { return amount{t.rows, 1} }},
	{series.VolumeHeapBytes, func(t *table) amount { return t.heap }},
	{series.VolumeIndexBytes, func(t *table) amount { return t.index }},
	{series.VolumeToastBytes, func(t *table) amount { return t.toast }},
}

// amount returns one of amounts; false for another measure.
func (t *table) amount(m series.Measure) (amount, bool) {
	for _, a := range amounts {
		if a.Measure == m {
			return a.of(t), true
		}
	}
	return amount{}, false
}

// holding is the size of a file with so many rows. Deleted rows leave room for new ones, and the file does not shrink.
func (a amount) holding(rows float64) float64 { return max(a.now, a.perRow*rows) }

// before is the amount that a table had with fewer rows, or more, than now.
func (a amount) before(rows, now float64) float64 { return max(0, a.now-a.perRow*(now-rows)) }

// measureSizes sets the sizes of a table whose rows are known. Rows take what they took on the day with the most of
// them: later the files may be half empty. Tables that always were small keep their size.
func (s samples) measureSizes(t *table) {
	rows := s.series[series.VolumeRows.Of(t.relation)]
	size := func(m series.Measure) amount {
		bytes := s.series[m.Of(t.relation)]
		now, _ := s.last(bytes.ID)
		most, then := t.rows, now
		for i, n := range rows.Values {
			at := i + int(rows.Start.Sub(bytes.Start)/day)
			if n > most && at >= 0 && at < len(bytes.Values) && measured(bytes.Values[at]) &&
				bytes.Values[at] <= now { // a file that was larger has been rewritten since
				most, then = n, bytes.Values[at]
			}
		}
		if most < minRows {
			return amount{now: now}
		}
		return amount{now, then / most}
	}
	t.heap, t.index, t.toast = size(series.VolumeHeapBytes), size(series.VolumeIndexBytes), size(series.VolumeToastBytes)
}

// amountOf is a table's history in one of amounts: as measured and, before that, by its rows.
func (s samples) amountOf(t *table, m series.Measure) forecast.Series {
	out, past := m.Series(t.relation), t.past()
	a, _ := t.amount(m)
	out.Source, out.Start, out.Step, out.Values = past.Source, past.Start, past.Step, slices.Clone(past.Values)
	if m == series.VolumeRows {
		return out
	}
	for i, rows := range out.Values {
		out.Values[i] = a.before(rows, t.rows)
	}
	return overlay(out, s.series[out.ID], a.now, s.at)
}
