package table

import "strings"

// Status says whether a table's current rows are known, and if not, why. It is derived from the stored fields.
type Status int

// The statuses of a table.
const (
	AwaitingCopy Status = iota // it is captured, but its rows are not loaded
	Loaded
	Unread      // it is unlogged or a materialized view, and its rows are not loaded
	NotCaptured // it cannot be captured, or is excluded
	Dropped
)

// notCapturedMark begins the Note of a table that is not captured. It is part of the stored format, and must not change.
const notCapturedMark = "not captured"

// NotCapturedNote returns the Note that gives a table without loaded rows the status NotCaptured.
func NotCapturedNote(reason string) string { return notCapturedMark + ": " + reason }

// Status returns the table's status.
func (t *Table) Status() Status {
	switch {
	case !t.Synced && strings.HasPrefix(t.Note, notCapturedMark):
		return NotCaptured
	case t.Dropped != 0:
		return Dropped
	case t.Synced:
		return Loaded
	case t.Unlogged:
		return Unread
	}
	return AwaitingCopy
}

// reason returns a suffix for errors that explains why the table is not captured, or "".
func (t *Table) reason() string {
	if t.Status() != NotCaptured {
		return ""
	}
	return " (" + t.Note + ")"
}
