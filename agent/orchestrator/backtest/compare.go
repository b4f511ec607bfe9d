package backtest

import (
	"cmp"
	"slices"
	"strings"

	"foreshadow/sql/statement"
)

// The measures of a comparison.
const (
	Rows             = "rows"
	FanOut           = "fan-out"     // mean number of children of a parent that has any
	FanOutP99        = "fan-out p99" // the 99th percentile of that number
	StatementRows    = "statement rows"
	StatementBuffers = "statement buffers"
	StatementPlan    = "statement plan" // 1 if the plan is the same as today, otherwise 0
)

// Line compares one measure on the three servers.
type Line struct {
	Measure   string  `json:"measure"`
	Object    string  `json:"object,omitempty"`    // a table, or a table with a foreign key
	Statement string  `json:"statement,omitempty"` // without constants
	Today     float64 `json:"today"`
	Predicted float64 `json:"predicted"`
	Plain     float64 `json:"plain"`
	Excluded  string  `json:"excluded,omitempty"` // why the verdict ignores the line
}

// Losses describes what is missing from a state at the cut that was derived from today's rows. Its keys are tables.
type Losses struct {
	Deleted     map[string]float64  // the share of the inserted rows that were deleted
	Overwritten map[string][]string // columns
}

// failsOnInstance is the one reason for an exclusion that counts against the instance.
const failsOnInstance = "it fails or times out only on the predicted instance"

// maxDeleted is the share of deleted rows up to which today's rows can stand for a table's past.
const maxDeleted = 0.1

// excludeTable returns the reason why a table cannot be compared, or "".
func (l Losses) excludeTable(table string, today, plain *Snapshot) string {
	switch {
	case l.Deleted[table] > maxDeleted:
		return "the deleted rows of a table cannot be reconstructed"
	case plain.Rows[table] == 0 && today.Rows[table] > 0:
		return "a table had no rows at the cut"
	}
	return ""
}

// excludeStatement returns the reason why a statement cannot be compared, or "". An unqualified name stands for the
// tables of that name in all schemas.
func (l Losses) excludeStatement(text string, today, plain *Snapshot) string {
	s, err := statement.Parse(text)
	if err != nil {
		return "it cannot be parsed"
	}

	for i, relation := range s.Relations {
		for table := range today.Rows {
			schema, found := strings.CutSuffix(table, "."+relation.Name)
			if !found || relation.Schema != "" && relation.Schema != schema {
				continue
			}
			if reason := l.excludeTable(table, today, plain); reason != "" {
				return reason
			}
			for _, p := range s.Parameters {
				isCondition := p.Place != statement.Set && slices.Contains(p.Relations, i)
				if isCondition && slices.Contains(l.Overwritten[table], p.Column) {
					return "it selects by a column whose earlier values cannot be reconstructed"
				}
			}
		}
	}
	return ""
}

// Compare returns the result lines of a backtest.
func Compare(today, predicted, plain *Snapshot, losses Losses) []Line {
	var lines []Line
	predictedValues, plainValues := predicted.values(), plain.values()
	for _, f := range today.figures {
		key := figure{measure: f.measure, table: f.table, key: f.key}
		l := Line{Measure: f.measure, Object: strings.TrimSpace(f.table + " " + f.key), Today: f.value,
			Predicted: predictedValues[key], Plain: plainValues[key], Excluded: losses.excludeTable(f.table, today, plain)}
		switch rows := today.Rows[f.table]; {
		case l.Plain == 0:
			l.Excluded = "there were no rows at the cut"
		case rows == plain.Rows[f.table] && rows == predicted.Rows[f.table]:
			l.Excluded = "the table has not changed in size, or its earlier size is unknown"
		}
		lines = append(lines, l)
	}

	for i, t := range today.Statements {
		p, c := predicted.Statements[i], plain.Statements[i]
		excluded := cmp.Or(t.Failure, c.Failure, losses.excludeStatement(t.Text, today, plain))
		if excluded == "" && p.Failure != "" {
			excluded = failsOnInstance
		}
		if excluded == "" && t.Rows+p.Rows+c.Rows == 0 {
			excluded = "no parameters were found with which it returns rows"
		}
		same := func(m Statement) float64 {
			if m.Plan == t.Plan {
				return 1
			}
			return 0
		}
		lines = append(lines, Line{StatementRows, "", t.Text, t.Rows, p.Rows, c.Rows, excluded},
			Line{StatementBuffers, "", t.Text, t.Buffers, p.Buffers, c.Buffers, excluded},
			Line{StatementPlan, "", t.Text, 1, same(p), same(c), excluded})
	}
	return lines
}

func (s *Snapshot) values() map[figure]float64 {
	out := map[figure]float64{}
	for _, f := range s.figures {
		out[figure{measure: f.measure, table: f.table, key: f.key}] = f.value
	}
	return out
}
