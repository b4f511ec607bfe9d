package backtest

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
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

// Compare returns the result lines of a backtest.
func Compare(today, predicted, plain *Snapshot) []Line {
	var lines []Line
	predictedValues, plainValues := predicted.values(), plain.values()
	for _, f := range today.figures {
		key := figure{measure: f.measure, table: f.table, key: f.key}
		l := Line{Measure: f.measure, Object: strings.TrimSpace(f.table + " " + f.key), Today: f.value,
			Predicted: predictedValues[key], Plain: plainValues[key]}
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
		excluded := cmp.Or(t.Failure, p.Failure, c.Failure)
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

// Verdict summarizes the lines in one sentence, which begins with a subject such as "Predicted 90 days ahead". It names
// no tables or statements, so every login may read it.
func Verdict(subject string, lines []Line) string {
	var parts []string
	var closer, farther int
	for _, group := range []struct {
		name     string
		measures []string
	}{
		{"row counts", []string{Rows}}, {"fan-out", []string{FanOut, FanOutP99}},
		{"statements' rows", []string{StatementRows}}, {"their buffers", []string{StatementBuffers}},
	} {
		counted := counted(lines, group.measures...)
		if len(counted) == 0 {
			continue
		}
		predicted := meanError(counted, func(l Line) float64 { return l.Predicted })
		plain := meanError(counted, func(l Line) float64 { return l.Plain })
		parts = append(parts, fmt.Sprintf("%s %.1f %% (%.1f %%)", group.name, predicted, plain))
		if predicted < plain-tie {
			closer++
		} else if predicted > plain+tie {
			farther++
		}
	}
	if len(parts) == 0 {
		return subject + ", the accuracy is unknown, because nothing that can be compared has changed since the cut."
	}
	rating := "about as close to today as"
	switch {
	case closer > 0 && farther > 0:
		rating = "partly closer to today and partly farther from it than"
	case closer > 0:
		rating = "closer to today than"
	case farther > 0:
		rating = "farther from today than"
	}
	return fmt.Sprintf("%s, the instance was %s a plain copy of that time (in parentheses), with errors in %s; %s.",
		subject, rating, strings.Join(parts, ", "), plans(lines))
}

// tie is the difference, in percentage points, up to which two errors count as equal.
const tie = 1

// counted returns the lines for the given measures that are not excluded.
func counted(lines []Line, measures ...string) []Line {
	return slices.DeleteFunc(slices.Clone(lines), func(l Line) bool {
		return l.Excluded != "" || !slices.Contains(measures, l.Measure)
	})
}

// meanError returns the geometric mean of the ratio between each value and today's (larger to smaller), as a percentage
// above 1.
func meanError(lines []Line, value func(Line) float64) float64 {
	var sum float64
	for _, l := range lines {
		least := 1.0
		if l.Measure == StatementRows { // a mean over many calls
			least = 0.1
		}
		sum += math.Abs(math.Log(max(value(l), least) / max(l.Today, least)))
	}
	return 100 * (math.Exp(sum/float64(len(lines))) - 1)
}

// plans describes how many statements have today's plan and how many were excluded.
func plans(lines []Line) string {
	var all, compared, predicted, plain float64
	for _, l := range lines {
		if l.Measure != StatementPlan {
			continue
		}
		if all++; l.Excluded == "" {
			compared, predicted, plain = compared+1, predicted+l.Predicted, plain+l.Plain
		}
	}
	if all == 0 {
		return "no statements were compared, because no load has been measured"
	}
	text := fmt.Sprintf("%.0f (%.0f) of %.0f statements had today's plan", predicted, plain, compared)
	if compared < all {
		text += fmt.Sprintf(", and %.0f more could not be compared", all-compared)
	}
	return text
}
