package csvfile

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/forecast"
)

// columns holds the column indexes of the long shape.
type columns struct {
	id, time int
	values   []int
	texts    []int // columns of the dated shape that are skipped
}

// longColumns recognizes the long shape by its header, in any column order. A single series needs no id column.
func longColumns(header []string) (columns, bool) {
	c := columns{id: -1, time: -1}
	for i, name := range header {
		switch strings.ToLower(strings.TrimSpace(name)) {
		case "id", "unique_id", "series":
			c.id = i
		case "time", "timestamp", "at", "ds", "date":
			c.time = i
		case "value", "y":
			c.values = []int{i}
		}
	}
	return c, c.time >= 0 && c.values != nil
}

// timeHeader matches the names that spreadsheets and dashboards give to a column of times.
var timeHeader = regexp.MustCompile(`(?i)^(time|timestamp|at|ds|date|datetime|hour|day|week|month|quarter|year)$`)

// datedColumns recognizes a table with a column of times and a series in each numeric column, by the header and the
// first row. The header of the wide shape rules it out.
func (t *Table) datedColumns(row []string) (columns, bool) {
	c := columns{id: -1, time: t.timeColumn(row)}
	if c.time < 0 || slices.Contains(t.Header, "V1") || strings.EqualFold(t.Header[c.time], "id") {
		return c, false
	}

	votes := t.numberVotes()
	for i, name := range t.Header {
		switch {
		case i == c.time || name == "":
		case votes[i] < 0 || strings.EqualFold(name, "id"):
			c.texts = append(c.texts, i)
		default:
			c.values = append(c.values, i)
		}
	}
	if c.values == nil { // reading them reports the first cell that is not a number
		c.values = c.texts
	}
	return c, c.values != nil
}

// timeColumn returns the column of a row that has its time, or -1. A number counts only under a header such as "date".
func (t *Table) timeColumn(row []string) int {
	for i, cell := range row[:min(len(row), len(t.Header))] {
		probe, cell := *t, strings.TrimSpace(cell)
		_, notTime := probe.Time(cell)
		number, notNumber := strconv.ParseFloat(cell, 64)
		if notNumber != nil && (notTime == nil || datelike.MatchString(cell) && !withComma.MatchString(cell)) ||
			number >= firstDay && timeHeader.MatchString(t.Header[i]) {
			return i
		}
	}
	if timeHeader.MatchString(t.Header[0]) || datelike.MatchString(strings.TrimSpace(row[0])) {
		return 0
	}
	return -1
}

// numberlike also matches amounts such as $12 and 5%, which must be reported instead of being skipped as text.
var numberlike = regexp.MustCompile(`^\PL{0,2}\d[^\pL/-]*( \pL{1,3})?$`)

// numberVotes returns, for each column, the number of sampled cells that are numbers minus those that are text.
func (t *Table) numberVotes() map[int]int {
	votes := map[int]int{}
	for line, row := range t.sample {
		for i, cell := range row {
			switch value, err := t.Number(cell); {
			case line <= t.above || math.IsNaN(value):
			case err == nil || numberlike.MatchString(strings.TrimSpace(cell)):
				votes[i]++
			default:
				votes[i]--
			}
		}
	}
	return votes
}

type measured struct {
	at    time.Time
	value float64
	line  int
}

// eachLong reads times and values. With byHeader, each value column is a separate series.
func eachLong(t *Table, c columns, byHeader bool, take func(forecast.Series) error) error {
	byID := map[string][]measured{}
	var order []string
	firstAt := map[time.Time][]string{}
	need := max(c.id, c.time, c.values[0]) + 1
	err := t.eachRow(func(row []string, line int) error {
		if len(row) < need {
			return fmt.Errorf("line %d: %d cells where the header has %d or more", line, len(row), need)
		}
		id := ""
		if c.id >= 0 {
			id = strings.TrimSpace(row[c.id])
		}

		at, err := t.Time(row[c.time])
		if err != nil {
			return fmt.Errorf("line %d, column %d: %w", line, c.time+1, err)
		}
		row = append(row, make([]string, max(0, len(t.Header)-len(row)))...) // trailing cells may be omitted
		for _, column := range c.texts {
			if first := firstAt[at]; first == nil {
				firstAt[at] = slices.Clone(row)
			} else if first[column] != row[column] {
				return fmt.Errorf("line %d: the time repeats with another %q; for a series of each, name the columns "+
					"id, time and value", line, t.Header[column])
			}
		}

		for _, column := range c.values {
			v, err := t.Number(row[column])
			if err != nil {
				return fmt.Errorf("line %d, column %d: %w", line, column+1, err)
			}
			if byHeader {
				id = t.Header[column]
			}
			if slices.Index(t.Header, id) != column && byHeader {
				return fmt.Errorf("line %d: two columns are named %q", line, id)
			}
			if _, known := byID[id]; !known {
				id = strings.Clone(id)
				order = append(order, id)
			}
			byID[id] = append(byID[id], measured{at, v, line})
		}
		return nil
	})
	if err != nil {
		return err
	}

	if byHeader && len(order) > 1 { // a column for notes may be empty throughout
		order = slices.DeleteFunc(order, func(id string) bool {
			return !slices.ContainsFunc(byID[id], func(m measured) bool { return !math.IsNaN(m.value) })
		})
	}
	if len(order) == 0 {
		return errors.New("the file holds a header and no values")
	}

	for _, id := range order {
		s, err := resample(id, byID[id])
		if err != nil {
			return err
		}
		if err := take(s); err != nil {
			return err
		}
	}
	return nil
}

const maxSpan = 200 * 365 * 24 * time.Hour

// resample resamples values to their most frequent spacing. Several values in one step are averaged, and empty steps are
// NaN.
func resample(id string, rows []measured) (forecast.Series, error) {
	slices.SortStableFunc(rows, func(a, b measured) int { return a.at.Compare(b.at) })
	step := usualStep(rows)
	start := rows[0].at
	span := float64(rows[len(rows)-1].at.Unix()-start.Unix()) / step.Seconds()
	if span > maxSteps || span*step.Seconds() > maxSpan.Seconds() {
		return forecast.Series{},
			fmt.Errorf("line %d: series %q would have %.0f steps of %v from %s to here; is a time wrong?",
				rows[len(rows)-1].line, id, span, step, start.Format(time.DateTime))
	}

	at := func(t time.Time) int { return int((t.Sub(start) + step/2) / step) }
	values := slices.Repeat([]float64{math.NaN()}, at(rows[len(rows)-1].at)+1)
	counts := make([]int, len(values))
	for _, row := range rows {
		if !math.IsNaN(row.value) {
			i := at(row.at)
			if counts[i]++; counts[i] == 1 {
				values[i] = 0
			}
			values[i] += (row.value - values[i]) / float64(counts[i])
		}
	}

	if slices.Max(counts) == 0 {
		return forecast.Series{}, fmt.Errorf("line %d: series %q holds no values", rows[0].line, id)
	}
	return forecast.Series{ID: id, Source: "import", Start: start, Step: step, Values: values}, nil
}

// month is the mean length of a calendar month.
const month = 2629746 * time.Second

// usualStep returns the most frequent spacing, the smallest in a tie, or an hour for a single value. For calendar
// months, quarters and years it returns their mean length, so that no two values share a step.
func usualStep(rows []measured) time.Duration {
	counts := map[time.Duration]int{}
	for i := 1; i < len(rows); i++ {
		if d := rows[i].at.Sub(rows[i-1].at); d > 0 {
			counts[d]++
		}
	}
	best, found := time.Hour, 0
	for d, n := range counts {
		if n > found || n == found && cmp.Less(d, best) {
			best, found = d, n
		}
	}
	for d := range counts {
		n := (best + month/2) / month
		if d%best != 0 && n > 0 && (best-n*month).Abs() < 3*24*time.Hour {
			return n * month
		}
	}
	return max(best, time.Millisecond)
}
