package release

import (
	"cmp"
	"slices"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/forecast/risk"
)

// maxSpans is the number of statements, waits and locks in a timeline. The longest are kept.
const maxSpans = 100

type spanKey struct {
	kind string // of the event
	step int
	lockName
}

// span covers all repetitions of a step's statement, wait or lock, by the agent's clock.
type span struct {
	start, end time.Time
	count      int64
	longest    time.Duration
}

type spanLog map[spanKey]span

func (l spanLog) add(key spanKey, end time.Time, length time.Duration) {
	s := l[key]
	if s.count == 0 {
		s.start = end.Add(-length)
	}
	s.end = end
	s.count++
	s.longest = max(s.longest, length)
	l[key] = s
}

// recordStatement records a step's statement that has just ended.
func (w *lockWatch) recordStatement(step int, begun time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.spans.add(spanKey{kind: rehearsal.EventStatement, step: step}, now, now.Sub(begun))
}

// recordLockSpans records a released lock, and the wait for it. The caller holds w.mu.
func (w *lockWatch) recordLockSpans(l *lockTimes) {
	released := w.asked.Add(l.until.Sub(w.at))
	if l.waited > 0 {
		w.spans.add(spanKey{rehearsal.EventWait, l.step, l.lockName}, released.Add(-l.held()), l.waited)
	}
	if l.gained {
		w.spans.add(spanKey{rehearsal.EventLock, l.step, l.lockName}, released, l.held())
	}
}

// isNotable reports whether a lock belongs in the timeline. That is a step's strongest lock, and any lock for changing
// a table that the strongest does not cover.
func (w *lockWatch) isNotable(key spanKey, held time.Duration) bool {
	strongest := w.strongest[key.step]
	if key.lockName == strongest.lockName {
		return true
	}
	isCovered := key.relation == strongest.relation && held <= strongest.held()
	return key.onTable() && key.mode >= risk.RowExclusive && !isCovered
}

// events returns the migration's part of the timeline, after the watch has stopped.
func (w *lockWatch) events(origin time.Time) (events []rehearsal.Event) {
	for key, s := range w.spans {
		if key.kind == rehearsal.EventLock && !w.isNotable(key, s.longest) {
			continue
		}
		e := rehearsal.Event{Kind: key.kind, Step: key.step + 1, Relation: key.relation, Count: s.count,
			Start: rehearsal.Milliseconds(s.start.Sub(origin)), End: rehearsal.Milliseconds(s.end.Sub(origin)),
			Max: rehearsal.Milliseconds(s.longest)}
		if key.kind != rehearsal.EventStatement {
			e.Mode = key.mode.String()
		}
		events = append(events, e)
	}

	slices.SortFunc(events, func(a, b rehearsal.Event) int { return cmp.Compare(b.Max, a.Max) })
	return events[:min(len(events), maxSpans)]
}

// timeline returns the migration's events and the load that ran meanwhile, or nil if the change is not a migration.
func (t *measurement) timeline() *rehearsal.Timeline {
	events := append(load.Events(t.Runs[judge.MigrationRun], t.migratedAt), t.events...)
	return rehearsal.NewTimeline(events, t.options.MaxBlock)
}
