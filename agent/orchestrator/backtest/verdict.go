package backtest

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"foreshadow/forecast"
)

const (
	minStatements = 5    // for a verdict
	tie           = 0.01 // the difference up to which two logarithmic errors count as equal
)

// Verdict summarizes the lines. It begins with a subject such as "Predicted 90 days ahead". It names no tables or
// statements, so every login may read it.
func Verdict(subject string, lines []Line) string {
	figures := describeErrors(lines)
	if figures == "" {
		return subject + ", the accuracy is unknown, because nothing that can be compared has changed since the cut."
	}

	text := subject + ", "
	if gain, doubt := judgeStatements(lines); doubt == "" {
		text += "the instance was " + describeGain(gain) + " a plain copy of that time."
	} else {
		text += "the backtest cannot tell whether the instance is more realistic than a plain copy of that time, " +
			"because " + doubt + "."
		if tables := gains(lines, Rows); len(tables) > 0 {
			text += " Its row counts were " + describeGain(forecast.Mean(tables)) + " the copy's."
		}
	}

	text += fmt.Sprintf(" Errors of the instance (and of the copy): %s; %s.", figures, describePlans(lines))
	if worst := Worst(lines); worst.Measure != "" {
		text += fmt.Sprintf(" The worst statement is off by a factor of %.1f; foreshadow.instance_backtests shows it "+
			"beside the verdict.", math.Exp(worst.logError(worst.Predicted)))
	}
	return text
}

// judgeStatements returns the instance's mean gain over the plain copy, or the reason why it is no evidence. Only
// statements count, because an instance with exact row counts can still hold the wrong rows.
func judgeStatements(lines []Line) (gain float64, doubt string) {
	rows, buffers := gains(lines, StatementRows), gains(lines, StatementBuffers)
	if len(rows) < minStatements {
		return 0, fmt.Sprintf("fewer than %d statements could be compared", minStatements)
	}

	inRows, inBuffers := forecast.Mean(rows), forecast.Mean(buffers)
	if min(inRows, inBuffers) < -tie && max(inRows, inBuffers) > tie {
		return 0, "the statements' rows and buffers disagree"
	}

	// A statement's rows and buffers are correlated, so they are one observation.
	gain = (inRows + inBuffers) / 2
	var squares float64
	for i := range rows {
		deviation := (rows[i]+buffers[i])/2 - gain
		squares += deviation * deviation
	}
	standardError := math.Sqrt(squares / float64(len(rows)*(len(rows)-1)))
	if math.Abs(gain) <= max(tie, 2*standardError) {
		return 0, "the differences are too small or too uneven"
	}
	if gain > 0 && slices.ContainsFunc(lines, func(l Line) bool { return l.Excluded == failsOnInstance }) {
		return 0, "a statement fails only on the instance"
	}
	return gain, ""
}

// Worst returns the line of a statement's rows or buffers that was predicted worst, or the zero Line.
func Worst(lines []Line) (worst Line) {
	for i, l := range counted(lines, StatementRows, StatementBuffers) {
		if i == 0 || l.logError(l.Predicted) > worst.logError(worst.Predicted) {
			worst = l
		}
	}
	return worst
}

// counted returns the lines for the given measures that are not excluded.
func counted(lines []Line, measures ...string) []Line {
	return slices.DeleteFunc(slices.Clone(lines), func(l Line) bool {
		return l.Excluded != "" || !slices.Contains(measures, l.Measure)
	})
}

// logError returns the logarithm of the ratio between a value and today's, larger to smaller.
func (l Line) logError(value float64) float64 {
	least := 1.0
	if l.Measure == StatementRows { // a mean over many calls
		least = 0.1
	}
	return math.Abs(math.Log(max(value, least) / max(l.Today, least)))
}

// gains returns, for each line of a measure, how much smaller the instance's error is than the plain copy's.
func gains(lines []Line, measure string) (out []float64) {
	for _, l := range counted(lines, measure) {
		out = append(out, l.logError(l.Plain)-l.logError(l.Predicted))
	}
	return out
}

func describeGain(gain float64) string {
	switch {
	case gain > tie:
		return "closer to today than"
	case gain < -tie:
		return "farther from today than"
	}
	return "about as close to today as"
}

// describeErrors lists the geometric means of the errors, as percentages above 1.
func describeErrors(lines []Line) string {
	var parts []string
	for _, group := range []struct {
		name     string
		measures []string
	}{
		{"row counts", []string{Rows}}, {"fan-out", []string{FanOut, FanOutP99}},
		{"statements' rows", []string{StatementRows}}, {"their buffers", []string{StatementBuffers}},
	} {
		var predicted, plain []float64
		for _, l := range counted(lines, group.measures...) {
			predicted = append(predicted, l.logError(l.Predicted))
			plain = append(plain, l.logError(l.Plain))
		}
		if len(plain) > 0 {
			parts = append(parts, fmt.Sprintf("%s %.1f %% (%.1f %%)", group.name,
				100*math.Expm1(forecast.Mean(predicted)), 100*math.Expm1(forecast.Mean(plain))))
		}
	}
	return strings.Join(parts, ", ")
}

// describePlans tells how many statements have today's plan and how many were excluded.
func describePlans(lines []Line) string {
	var all, compared, predicted, plain float64
	for _, l := range lines {
		if l.Measure != StatementPlan {
			continue
		}
		all++
		if l.Excluded == "" {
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
