// Package fidelity holds the report that compares an instance with its source and its projection.
package fidelity

// Names of the checks in a report.
const (
	CheckRows     = "rows"
	CheckSize     = "size"
	CheckUnique   = "unique keys"
	CheckFK       = "foreign keys"
	CheckKey      = "key space"
	CheckFanOut   = "fan-out"
	CheckDerived  = "derived column"
	CheckInferred = "inferred reference"
	CheckRule     = "rule not kept"
	CheckNote     = "note"
)

// Row is a line of the fidelity report. Numbers that do not apply are -1.
type Row struct {
	Relation                              string
	SourceRows, ProjectedRows, ActualRows int64
	Bytes                                 int64
	Check, Result                         string
}

// Report compares the instance with the projection.
type Report struct {
	Rows    []Row
	omitted []string // see Omit

	// Overwritten lists, by table, the columns whose earlier values a rewind could only guess.
	Overwritten map[string][]string `json:"-"`
}

// Note adds a remark about an object.
func (r *Report) Note(object, text string) { r.Add(object, CheckNote, text) }

// Add adds the result of a check that has no numbers.
func (r *Report) Add(object, check, text string) {
	r.Rows = append(r.Rows, Row{Relation: object, SourceRows: -1, ProjectedRows: -1, ActualRows: -1, Bytes: -1,
		Check: check, Result: text})
}

// RulesFirst returns the report's rows, beginning with the rules that could not be kept.
func (r *Report) RulesFirst() []Row {
	var rules, others []Row
	for _, row := range r.Rows {
		if row.Check == CheckRule {
			rules = append(rules, row)
		} else {
			others = append(others, row)
		}
	}
	return append(rules, others...)
}
