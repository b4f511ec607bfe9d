package predict

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"foreshadow/forecast"
)

// Expectations cover whole minutes. They are computed from ten-second counts, so the first is available after half a
// minute.
const (
	bucket     = time.Minute
	slice      = 10 * time.Second
	perBucket  = int(bucket / slice)
	minSlices  = 3
	fromMinute = 5 // minutes of data from which minutes replace slices
)

// expecting tracks when observation began and the last minute that has an expectation.
type expecting struct {
	mu          sync.Mutex // held during Expect
	since, last time.Time
}

// Expect stores the expected number of changes per table for the next minute. It must do so in advance, or a deviation
// would already influence the expectation. Run calls it several times per minute, and only the first call does any
// work.
func (r *Runner) Expect(ctx context.Context) error {
	e := &r.coming
	e.mu.Lock()
	defer e.mu.Unlock()

	now := r.o.Clock().UTC()
	if e.since.IsZero() {
		e.since = now
	}
	coming := now.Truncate(bucket).Add(bucket)
	if !coming.After(e.last) {
		return nil
	}

	end, window := now.Truncate(slice), r.Params().Buckets*perBucket // without the current, incomplete slice
	counts, err := r.o.Store.ChangeCounts(ctx, end.Add(-time.Duration(window)*slice), slice)
	if err != nil {
		return fmt.Errorf("count changes: %w", err)
	}
	relations, err := r.o.Store.Relations(ctx)
	if err != nil {
		return fmt.Errorf("read relations: %w", err)
	}

	from := e.since.Truncate(slice).Add(slice) // first complete slice of observation or of captured changes
	for _, c := range counts {
		if at := c.At.Truncate(slice).Add(slice); at.Before(from) {
			from = at
		}
	}

	complete := min(int(end.Sub(from)/slice), window)
	if complete < minSlices {
		return nil
	}
	run, seen := r.lastRun().ID, trailing(counts, end, complete)
	out := make([]forecast.Expectation, 0, len(relations))
	for _, rel := range relations {
		level, half := perMinute(seen[rel.OID], complete)
		out = append(out, forecast.Expectation{OID: rel.OID, Bucket: coming, RunID: run,
			Expected: level, Lo: max(0, level-half), Hi: level + half})
	}

	if len(out) > 0 {
		if err := r.o.Store.SaveExpectations(ctx, out); err != nil {
			return fmt.Errorf("save expectations: %w", err)
		}
	}
	e.last = coming
	return nil
}

// trailing returns each table's counts in the n slices before end, oldest first. Tables without changes are left out.
func trailing(counts []forecast.ChangeBucket, end time.Time, n int) map[uint32][]float64 {
	out := map[uint32][]float64{}
	for _, c := range counts {
		i := n - int(math.Ceil(float64(end.Sub(c.At))/float64(slice)))
		if i < 0 || i >= n {
			continue
		}
		if out[c.OID] == nil {
			out[c.OID] = make([]float64, n)
		}
		out[c.OID][i] += float64(c.Inserts + c.Updates + c.Deletes)
	}
	return out
}

// perMinute estimates a minute's changes: from whole minutes if there are enough, because they also show how minutes
// differ, otherwise from ten-second counts taken as independent.
func perMinute(slices []float64, n int) (level, half float64) {
	if slices == nil {
		slices = make([]float64, n)
	}
	minutes := n / perBucket
	if minutes < fromMinute {
		level, half = expect(slices)
		return level * float64(perBucket), half * math.Sqrt(float64(perBucket))
	}
	sums := make([]float64, minutes)
	for i, v := range slices[n-minutes*perBucket:] {
		sums[i/perBucket] += v
	}
	return expect(sums)
}

// expect returns the mean of the counts, with outliers clipped, and the half width of its 95 % interval. The interval
// is at least that of a Poisson process, and wider for few counts.
func expect(values []float64) (level, half float64) {
	median := forecast.Median(values)
	deviations := make([]float64, len(values))
	for i, v := range values {
		deviations[i] = math.Abs(v - median)
	}
	spread := 1.4826 * forecast.Median(deviations)
	bound := 3 * max(spread, math.Sqrt(max(median, 1)))
	var sum, squares float64
	for _, v := range values {
		v = min(max(v, median-bound), median+bound)
		sum += v
		squares += v * v
	}
	n := float64(len(values))
	level = sum / n
	variance := max(squares/n-level*level, 0) * n / (n - 1)
	sd := math.Sqrt(max(variance, spread*spread, level))
	return level, 1.96 * sd * math.Sqrt(1+1/n) * (1 + 2/n)
}
