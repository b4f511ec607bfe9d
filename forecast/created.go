package forecast

import (
	"math"
	"regexp"
	"slices"
	"strings"
)

// Bounds of a created-at column, and of one whose history is long enough to forecast from.
const (
	maxNullShare   = 0.02
	maxFutureShare = 0.001
	minCreatedDays = 14
	minCreatedRows = 50
	minBatchDays   = 3 // with rows, if they are spread over minCreatedDays
)

// CreatedColumn chooses the column that tells when rows were created. It must be almost free of NULLs and future
// times. Columns with enough history win, then the most telling name, then the most days. The name is empty if none
// qualifies.
func CreatedColumn(columns []TimeColumn) (name string, history bool) {
	best := -1.0
	for _, c := range columns {
		rows := float64(c.Rows)
		score := createdName(c.Name)
		if c.Rows == 0 || score < 0 || float64(c.Nulls) > maxNullShare*rows || float64(c.Future) > maxFutureShare*rows {
			continue
		}
		score += math.Min(float64(c.Days)/1e5, 0.5) - float64(c.Nulls)/rows
		batches := createdName(c.Name) > 0 && c.Days >= minBatchDays && c.Last.Sub(c.First).Hours() >= 24*minCreatedDays
		long := c.Rows >= minCreatedRows && (c.Days >= minCreatedDays || batches)
		if long == history && score > best || long && !history {
			name, best, history = c.Name, score, long
		}
	}
	return name, history
}

// clock matches names of numeric columns that may contain times.
var clock = regexp.MustCompile(`(?i)time|date|stamp|creat|expir|seen|unix|epoch|(?:at|ts|since|until)$`)

// NamesTime reports whether a numeric column may contain times since 1970. Ticks then decides by its values.
func NamesTime(column string) bool { return clock.MatchString(column) }

// Ticks returns how many units of a column make a second if it counts time since 1970, otherwise 0. All positive
// values, from low to high, must lie in this century; zero and less mean never.
func Ticks(low, high float64) int64 {
	const from, until = 946684800, 4102444800
	for _, unit := range []int64{1, 1e3, 1e6, 1e9} {
		if low >= from*float64(unit) && high < until*float64(unit) {
			return unit
		}
	}
	return 0
}

// createdName scores how clearly a name means the creation time. It is negative for times that change later.
func createdName(name string) float64 {
	name = strings.ToLower(name)
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(name, w) })
	}
	switch {
	case has("updat", "modif", "chang", "delet", "expir", "last", "ship", "deliver", "due", "end", "finish", "clos",
		"birth", "born", "dob", "valid", "next", "start", "sched"):
		return -1
	case has("creat"):
		return 4
	case has("insert", "regist", "signup", "joined", "added", "placed", "ordered", "occurred", "logged", "received",
		"event", "posted", "recorded"):
		return 3
	case name == "at" || name == "ts" || has("time", "date"):
		return 2
	}
	return 0
}
