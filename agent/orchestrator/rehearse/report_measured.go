package rehearse

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"foreshadow/forecast/risk"
)

// measuredFile keeps the work that rehearsals have timed, beside their reports. Package rates reads it, to correct the
// durations that EXPLAIN RISK foretells.
const measuredFile = "measured"

// keptMeasured is how many of the latest are enough for every kind of work.
const keptMeasured = 100

// learn keeps what was timed. A rehearsal is no worse if that fails.
func (r *Runner) learn(timed ...risk.Measured) {
	if len(timed) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	path := filepath.Join(r.opts.Dir, measuredFile)
	var all []risk.Measured
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.opts.Log.Warn("what rehearsals have timed cannot be read, and begins anew", "error", err)
		all = nil
	}
	all = append(all, timed...)
	if err := write(path, all[max(0, len(all)-keptMeasured):]); err != nil {
		r.opts.Log.Warn("durations of schema changes cannot be corrected", "error", err)
	}
}

// redone is how much log the server of a drill has replayed after its crash, and in which time; ok is false where that
// was too short to be told, or took the log from an archive.
func redone(p Report) (bytes int64, took time.Duration, ok bool) {
	const exact = 10 * time.Millisecond // the server's log has whole milliseconds
	if _, crashed := sizeOf(p); !crashed {
		return 0, 0, false
	}
	i := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Phase == "redo" })
	if i < 0 {
		return 0, 0, false
	}
	took = time.Duration(p.Steps[i].Duration * float64(time.Millisecond))
	return p.Steps[i].WAL, took, p.Steps[i].WAL > 0 && took >= exact
}

// learnReplay keeps how fast log was replayed.
func (d *drill) learnReplay() {
	if bytes, took, ok := redone(*d.report); ok {
		d.learn(risk.Measured{At: d.opts.Now().UTC(), Seconds: took.Seconds(),
			Work: risk.Work{Replay: float64(bytes)}})
	}
}

// replayRate is how many bytes of log one process replays in a second, by the latest drill that tells; zero without one.
func (r *Runner) replayRate() float64 {
	for _, p := range slices.Backward(r.Reports()) {
		if bytes, took, ok := redone(p); ok {
			return float64(bytes) / took.Seconds()
		}
	}
	return 0
}
