package risk

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// partWriter joins statements into transactions, and these into parts that can run again after an interruption. A step that
// must not run twice is atomic, and is the last one of its part.
type partWriter struct {
	lockTimeout time.Duration
	maxDuration time.Duration // of the statements that share a transaction by choice

	open     []*unit  // the current transaction
	steps    []string // of the current part
	hasWrite bool     // one of them changes rows
	settings []string // which each further part and transaction repeats
	timeouts []string // which each further part repeats
	comments string   // of omitted statements, for the next one
	parts    []string
}

// add adds statements that commit together. They join the current transaction if that neither prolongs its locks nor risks a
// deadlock.
func (w *partWriter) add(units ...*unit) {
	var kept []*unit
	for _, u := range units {
		w.comments = strings.TrimSpace(w.comments + "\n" + u.comments)
		if !u.isOmitted {
			u.comments, w.comments = w.comments, ""
			kept = append(kept, u)
		}
	}
	units = kept

	locked := lockedBy(w.open)
	locksAnother := len(locked) > 0 && !containsAll(locked, lockedBy(units))
	isSeparate := slices.ContainsFunc(units, func(u *unit) bool { return u.isSlow || u.runsAlone() })
	if locksAnother || isSeparate || totalDuration(w.open)+totalDuration(units) > w.maxDuration {
		w.commit()
	}

	w.open = append(w.open, units...)
	if isSeparate {
		w.commit()
	}
}

func lockedBy(units []*unit) []*Relation {
	return slices.Concat(collect(units, (*unit).lockedTables)...)
}

// commit writes the current transaction. The migration's timeouts stand before or after it, where they cannot replace its own.
func (w *partWriter) commit() {
	units := w.open
	w.open = nil
	for len(units) > 0 && units[0].isSessionTimeout() {
		w.writeTimeout(units[0])
		units = units[1:]
	}

	if others := where(units, func(u *unit) bool { return !u.isSessionTimeout() }); len(others) > 0 {
		w.writeTransaction(others)
	}
	for _, u := range where(units, (*unit).isSessionTimeout) {
		w.writeTimeout(u)
	}
}

func (w *partWriter) writeTimeout(u *unit) {
	w.beginPart()
	text, _ := u.repeatable()
	w.steps = append(w.steps, strings.TrimSpace(u.comments+"\n"+text))
	w.timeouts = append(w.timeouts, text)
}

// beginPart gives a new part the settings of the earlier ones.
func (w *partWriter) beginPart() {
	if len(w.steps) == 0 {
		w.steps = slices.Concat(w.timeouts, w.settings)
	}
}

func (w *partWriter) writeTransaction(units []*unit) {
	// An earlier write that ran again could read what an unfinished backfill has changed.
	isWrite := slices.ContainsFunc(units, (*unit).isWrite)
	if isWrite && w.hasWrite {
		w.endPart()
	}
	w.beginPart()
	w.hasWrite = w.hasWrite || isWrite

	// A tool may continue in a new session, so a transaction repeats the settings on which its names and values can depend.
	var repeated, texts []string
	if slices.ContainsFunc(units, func(u *unit) bool { return u.node.GetVariableSetStmt() == nil }) {
		repeated = slices.Clone(w.settings)
	}
	isRepeatable := true
	for _, u := range units {
		text, isGuarded := u.repeatable()
		isRepeatable = isRepeatable && isGuarded
		texts = append(texts, strings.TrimSpace(u.comments+"\n"+text))
		if u.node.GetVariableSetStmt() != nil {
			w.settings = append(w.settings, text)
		}
	}

	first := units[0]
	switch {
	case first.script == nil && first.node.GetIndexStmt().GetConcurrent():
		w.steps = append(w.steps, w.withTimeout(dropInvalidIndex(first)), texts[0])
	case len(units) == 1 && first.isGenerated && first.isWrite() && repeated != nil:
		w.steps = append(w.steps, strings.Replace(texts[0], "\nBEGIN\n", "\nBEGIN\n  "+strings.Join(repeated, "\n  ")+"\n", 1))
	case len(units) == 1 && (first.runsAlone() || first.commits() || !first.needsTimeout() && repeated == nil):
		w.steps = append(w.steps, texts[0])
	default:
		w.steps = append(w.steps, w.withTimeout(append(repeated, texts...)...))
	}
	if !isRepeatable {
		w.endPart()
	}
}

// withTimeout returns a transaction that gives up before clients queue behind it for long. Other steps get no further timeout,
// because their locks block no client, and CONCURRENTLY must wait for older transactions.
func (w *partWriter) withTimeout(statements ...string) string {
	return fmt.Sprintf("BEGIN;\nSET LOCAL lock_timeout = '%dms';\n%s\nCOMMIT;", max(1, w.lockTimeout.Milliseconds()),
		strings.Join(statements, "\n"))
}

func (w *partWriter) endPart() {
	if len(w.steps) > 0 {
		w.parts = append(w.parts, strings.Join(w.steps, "\n\n")+"\n")
	}
	w.steps = nil
	w.hasWrite = false
}

func (w *partWriter) finish(closingComments string) []string {
	w.commit()
	w.endPart()
	closingComments = strings.TrimSpace(w.comments + "\n" + closingComments)
	if closingComments != "" && len(w.parts) > 0 {
		w.parts[len(w.parts)-1] += closingComments + "\n"
	}
	return w.parts
}
