package rehearse

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"foreshadow/cluster/durable"
	"foreshadow/forecast/risk"
)

// measuredFile stores the timings from rehearsals, next to the reports. Package rates reads it to correct the durations
// that EXPLAIN RISK predicts.
const measuredFile = "measured"

// keptMeasured is the number of timings retained, enough to cover every kind of work.
const keptMeasured = 100

// saveTimings stores timings. A failure is only logged, because it does not affect the rehearsal.
func (r *Runner) saveTimings(timed ...risk.Measured) {
	if len(timed) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	path := filepath.Join(r.opts.Dir, measuredFile)
	var all []risk.Measured
	if err := durable.ReadJSON(path, &all); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.opts.Log.Warn("could not read stored rehearsal timings; starting a new file", "error", err)
		all = nil
	}
	all = append(all, timed...)
	if err := durable.WriteJSON(path, all[max(0, len(all)-keptMeasured):]); err != nil {
		r.opts.Log.Warn("could not store rehearsal timings for schema change estimates", "error", err)
	}
}

// replayedWAL returns the amount of WAL that a crash drill replayed and the time that it took. ok is false if the
// replay was too short to measure, or if the drill was a restore.
func replayedWAL(p Report) (bytes int64, took time.Duration, ok bool) {
	const exact = 10 * time.Millisecond // log timestamps have millisecond resolution
	_, crashed := recoverySampleOf(p)
	redo := p.step("redo")
	took = time.Duration(redo.Duration * float64(time.Millisecond))
	return redo.WAL, took, crashed && redo.WAL > 0 && took >= exact
}

// replayRate returns the WAL replay speed in bytes per second from the latest usable drill, or 0.
func (r *Runner) replayRate() float64 {
	for _, p := range slices.Backward(r.Reports()) {
		if bytes, took, ok := replayedWAL(p); ok {
			return float64(bytes) / took.Seconds()
		}
	}
	return 0
}
