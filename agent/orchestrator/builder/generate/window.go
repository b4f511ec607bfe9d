package generate

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/difference"
	"foreshadow/sql/quote"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// window is the recent period that is replayed for a table. The rows created in (start, end] are repeated once for each
// shift, and the copies that fall into (since, until] are candidates for new rows.
//
// All tables share the same end and last shift, so that a row and its parent move together. The last shift is a whole
// number of weeks, which preserves hours and weekdays, and moves the end of the window to the horizon or up to six days
// beyond. The youngest rows of the instance are therefore copies of today's youngest rows.
type window struct {
	since, until   time.Time
	start, end     time.Time
	shifts         []time.Duration // ascending; empty if the table's own times cannot be replayed
	oldest, newest time.Time       // of the existing rows; zero if unknown
	windowRows     int64
}

// readAges finds the times of a table's oldest and newest rows. The former is a percentile, to ignore a few very old rows.
func (p *planner) readAges(ctx context.Context, t *table) error {
	if t.Time == nil || t.Moved {
		return nil
	}
	query := quote.Fill(`SELECT percentile_disc(0.02) WITHIN GROUP (ORDER BY at), max(at)
		FROM (SELECT {created} AS at FROM {sample}) s WHERE isfinite(at) AND at <= {now}`,
		quote.Fields{"created": t.Time.At("t"), "sample": t.Sample(), "now": p.opts.now(t)})
	var low, high *time.Time
	err := p.db.Scan(ctx, query, &low, &high)
	if err != nil || low == nil {
		return err
	}
	t.oldest = *low
	t.newest = *high
	if p.opts.From.Sub(t.newest) <= week {
		return nil
	}

	// The table seems idle, but the sample may have missed its last pages.
	query = quote.Fill("SELECT max({created}) FROM {table} t WHERE {created} <= {now}",
		quote.Fields{"created": t.Time.At("t"), "table": t, "now": p.opts.now(t)})
	return p.db.Scan(ctx, query, &t.newest)
}

func (p *planner) planWindows(ctx context.Context, tables []*table) error {
	err := p.eachInParallel(ctx, tables, func(ctx context.Context, p *planner, t *table) error {
		return dataset.RunSteps(ctx, t, p.planPeriod, p.readAges)
	})
	if err != nil {
		return err
	}

	dated := dataset.Filter(tables, func(t *table) bool { return !t.oldest.IsZero() })
	var first, latest time.Time
	anyGrows := slices.ContainsFunc(dated, func(t *table) bool { return t.NewRows > 0 })
	for _, t := range dataset.Filter(dated, func(t *table) bool { return t.NewRows > 0 || !anyGrows }) {
		if first.IsZero() || t.oldest.Before(first) {
			first = t.oldest
		}
		if t.newest.After(latest) {
			latest = t.newest
		}
	}

	end := p.opts.From
	if end.Sub(latest) > week && end.Sub(latest) < 20*365*day { // an idle database, such as an old copy
		end = latest
	}

	last := (p.opts.To.Sub(end) + week - 1) / week * week
	length := last
	if history := end.Sub(first); history < last+last/4 { // some parents must be older than the window
		length = wholePeriod(history / 4 * 3)
	}
	p.end = end
	p.lastShift = last

	return p.eachInParallel(ctx, dated, func(ctx context.Context, p *planner, t *table) error {
		own := length
		if history := end.Sub(t.oldest); history < length && !t.expiresByAge {
			own = wholePeriod(history)
		}
		return p.planWindow(ctx, t, own)
	})
}

// wholePeriod rounds down to one day or to 1, 2, 4, ... weeks, so that tables of similar age get the same period. It
// returns 0 for less than a day.
func wholePeriod(d time.Duration) time.Duration {
	if d < week {
		return max(0, min(d, day)) / day * day
	}
	period := week
	for period <= d/2 {
		period *= 2
	}
	return period
}

// planWindow sets a table's window, unless the window is empty or has far more rows than needed, as after a bulk
// import.
func (p *planner) planWindow(ctx context.Context, t *table, length time.Duration) error {
	if length <= 0 {
		return nil
	}

	t.start = p.end.Add(-length)
	t.end = p.end
	for shift := p.lastShift; t.end.Add(shift).After(t.since); shift -= length {
		if t.start.Add(shift).Before(t.until) {
			t.shifts = append(t.shifts, shift)
		}
	}

	slices.Reverse(t.shifts)
	err := p.db.Scanf(ctx, &t.windowRows, "SELECT count(*) FROM %s t WHERE %s", t, t.inWindow())
	if t.windowRows == 0 || t.windowRows*int64(len(t.shifts)) > 2*t.Rows+20*t.NewRows+100_000 {
		t.shifts = nil
	}
	return err
}

func (t *table) inWindow() string {
	return quote.Fill("{created} > {start} AND {created} <= {end}", quote.Fields{
		"created": t.Time.At("t"),
		"start":   dataset.Timestamp(t.start),
		"end":     dataset.Timestamp(t.end),
	})
}

// planPeriod sets the time range of a table's new rows: up to the horizon, but within existing partitions.
func (p *planner) planPeriod(ctx context.Context, t *table) error {
	t.since = p.opts.From.UTC()
	t.until = p.opts.To.UTC()
	if t.NewRows == 0 || t.Time == nil || t.Time.Ticks > 0 || t.Time.Name != t.PartitionColumn() {
		return nil
	}

	low, high, ok := t.LastRange()
	if !ok {
		return nil
	}

	var bounds [2]time.Time
	query := fmt.Sprintf("SELECT %s::timestamptz, %s::timestamptz - interval '1 second'", quote.Literal(low),
		quote.Literal(high))
	err := p.db.Scan(ctx, query, &bounds[0], &bounds[1])
	if err != nil || !bounds[1].Before(p.opts.To) {
		return err
	}

	p.db.Notef(t, "new rows are dated before %s, where the partitions end", high)
	p.db.Report.Differ(difference.Difference{Kind: difference.PartitionsEnd, Table: t.Label(),
		Detail: "has no partitions after " + high + ", because nothing is known to add them"})
	t.until = bounds[1].UTC()
	if !p.opts.From.Before(bounds[1]) {
		t.since = bounds[0].UTC()
	}
	return nil
}

// weeklyShares divides the new rows among the weeks of a period, last week first. The rate changes linearly so that the
// last week gets the given share; 0 means a constant rate. No week gets less than a fifth of the mean rate.
func weeklyShares(period time.Duration, lastWeek float64) []float64 {
	weeks := max(float64(period)/float64(week), 1e-9)
	var slope float64
	if lastWeek > 0 && weeks >= 2 {
		slope = (1 - min(max(lastWeek*weeks, 0.3), 1.4)) / (weeks - 1) * 2
	}
	shares := make([]float64, int(math.Ceil(weeks)))
	for i := range shares {
		length := min(1, weeks-float64(i))
		shares[i] = max(0.2, 1+slope*(float64(i)+length/2-weeks/2)) * length / weeks
	}
	return shares
}

// lastWeek returns the share of a table's new rows that the forecast expects in the last week, or 0.
func (p *planner) lastWeek(t *table) float64 {
	if t.renewed > 0 || !t.until.Equal(p.opts.To) { // the forecast does not describe these new rows
		return 0
	}
	rows, _ := p.schema.Projected(p.opts.LastWeek, t.Table)
	if t.Sampled {
		return float64(rows) / float64(max(1, t.FullRows-t.TotalRows))
	}
	return float64(rows) / float64(t.NewRows)
}
