package recorder

import "slices"

const (
	// minRepetitions is how often a statement must be repeated to count as a loop.
	minRepetitions = 5
	// maxCycle is the greatest number of statements in the body of a loop.
	maxCycle = 4
)

// A loopDetector finds the statements that a session repeats for each row of a query, known as the N+1 pattern.
type loopDetector struct {
	recorded *recording
	position int    // counts the session's recorded statements
	queries  []loop // the latest queries with enough rows; they have no child
	loops    []loop
}

// A loop counts the executions of a child statement since its parent.
type loop struct {
	parent, child *entry
	rows          int // that the parent returned
	repetitions   int
	position      int // of the latest execution
}

// observe takes the session's next statement, and the number of rows that it returned.
func (d *loopDetector) observe(executed *entry, rows int) {
	d.position++
	hasEnded := func(l loop) bool {
		exceedsRows := l.repetitions > l.rows && !explains(l.rows, l.repetitions) // such loops would accumulate
		return l.parent == executed || d.position-l.position > maxCycle || exceedsRows
	}
	for _, l := range d.loops {
		if hasEnded(l) {
			d.report(l)
		}
	}
	d.loops = slices.DeleteFunc(d.loops, hasEnded)
	d.queries = slices.DeleteFunc(d.queries, hasEnded)

	for _, query := range d.queries {
		if !slices.ContainsFunc(d.loops, func(l loop) bool { return l.parent == query.parent && l.child == executed }) {
			d.loops = append(d.loops, loop{parent: query.parent, child: executed, rows: query.rows})
		}
	}
	for i := range d.loops {
		if l := &d.loops[i]; l.child == executed {
			l.repetitions++
			l.position = d.position
		}
	}

	if executed.isSelect && rows >= minRepetitions {
		d.queries = append(d.queries, loop{parent: executed, rows: rows, position: d.position})
	}
}

// finish reports the loops that the end of the session has ended.
func (d *loopDetector) finish() {
	for _, l := range d.loops {
		d.report(l)
	}
}

func (d *loopDetector) report(l loop) {
	if l.repetitions >= minRepetitions && explains(l.rows, l.repetitions) {
		d.recorded.addLoop(l.parent, l.child)
	}
}

// explains reports whether a query returned about as many rows as there are repetitions. A session of a pool also
// repeats statements for unrelated requests, so a larger number of rows proves nothing.
func explains(rows, repetitions int) bool { return max(rows-repetitions, repetitions-rows) <= rows/4 }
