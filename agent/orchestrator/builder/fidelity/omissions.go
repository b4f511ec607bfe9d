package fidelity

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
)

// CheckComplete names the row that summarizes what the instance lacks. A complete instance has no such row.
const CheckComplete = "completeness"

// Omit adds a note about an object that is missing in whole or in part.
func (r *Report) Omit(object, text string) {
	r.OmitAs(difference.Difference{Kind: difference.Omitted, Object: object, Detail: "is incomplete: " + text}, object, text)
}

// Differ records a difference from the primary.
func (r *Report) Differ(d difference.Difference) { r.Differences = append(r.Differences, d) }

// OmitAs is like Omit for a more specific difference.
func (r *Report) OmitAs(d difference.Difference, object, text string) {
	r.Differ(d)
	r.Note(object, text)
	if object == "" {
		object = "the database's collation"
	}
	if !slices.Contains(r.omitted, object) {
		r.omitted = append(r.omitted, object)
	}
}

// OmitTable adds a note about a captured table that is missing. The summary names such tables first.
func (r *Report) OmitTable(name string) {
	if !slices.Contains(r.omitted, name) {
		r.OmitFirst(name)
		r.Differ(difference.Difference{Kind: difference.Omitted, Table: name, Detail: "was not built"})
		r.Note(name, "not built: the table could not be restored, or the source no longer has it")
	}
}

// OmitFirst names a missing object at the start of the summary, without a note.
func (r *Report) OmitFirst(name string) { r.omitted = slices.Insert(r.omitted, 0, name) }

// SummarizeOmissions adds the row CheckComplete if anything was omitted.
func (r *Report) SummarizeOmissions() {
	if len(r.omitted) == 0 {
		return
	}
	r.Add("", CheckComplete, "incomplete: lacks all or part of "+FirstNames(r.omitted)+"; see foreshadow.instance_reports")
}

// FirstNames lists a few names for a message, and counts the others.
func FirstNames(names []string) string {
	const maxNames = 5
	if more := len(names) - maxNames; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), more)
	}
	return strings.Join(names, ", ")
}
