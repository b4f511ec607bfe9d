package forecast

import (
	"math"
	"regexp"
	"slices"
	"strings"
)

// Requirements for a created-at column, and for its history to be long enough to forecast from.
const (
	maxNullShare   = 0.02
	maxFutureShare = 0.001
	minOrder       = 0.98 // rank correlation that outweighs a name
	minStartOrder  = 0.7  // the same for a start time; editing a share of the rows lowers it by about that share
	minCreatedDays = 14
	minBatchDays   = 3 // days with rows, if they span minCreatedDays
)

// MinCreatedRows is the number of rows below which no column has enough history.
const MinCreatedRows = 50

// CreatedColumn selects the column that records when rows were created. It must have almost no NULLs or future times.
// If its name suggests a later event, it must also rise with the key or the row order.
// Columns are ranked by sufficient history, then by name, then by number of days. The name is empty if none qualifies.
// A declared column is selected regardless of these rules, if it has any past time.
func CreatedColumn(columns []TimeColumn) (name string, history bool) {
	for _, c := range columns {
		if c.Declared && c.Nulls+c.Future < c.Rows {
			return c.Name, c.hasHistory()
		}
	}

	best := math.Inf(-1)
	for _, c := range columns {
		rows := float64(c.Rows)
		score := createdName(c.Name)
		isOrdered := c.KeyOrder >= minOrder || c.RowOrder >= minOrder && !NamesUpdate(c.Name) // updates move rows
		if score == startTime {
			isOrdered = max(c.KeyOrder, c.RowOrder) >= minStartOrder
		}
		if score < 0 && (score == neverCreated || !isOrdered) {
			continue
		}
		if c.Rows == 0 || float64(c.Nulls) > maxNullShare*rows || float64(c.Future) > maxFutureShare*rows {
			continue
		}
		score += math.Min(float64(c.Days)/1e5, 0.5) - float64(c.Nulls)/rows
		long := c.hasHistory()
		if long == history && score > best || long && !history {
			name, best, history = c.Name, score, long
		}
	}
	return name, history
}

// hasHistory reports whether a column of creation times has enough rows and days to forecast from.
func (c TimeColumn) hasHistory() bool {
	isNamed := c.Declared || createdName(c.Name) > 0
	batches := isNamed && c.Days >= minBatchDays && c.Last.Sub(c.First).Hours() >= 24*minCreatedDays
	return c.Rows >= MinCreatedRows && (c.Days >= minCreatedDays || batches)
}

// clock matches names of numeric columns that may contain times.
var clock = regexp.MustCompile(`(?i)time|date|stamp|creat|expir|seen|unix|epoch|clock|(?:at|ts|since|until|ed|_on|_ms)$`)

// identifier matches names such as creator_id. A snowflake key is as large as a time in nanoseconds.
var identifier = regexp.MustCompile(`(?:_id|_ID|[a-z]Id)$`)

// NamesTime reports whether a numeric column's name suggests Unix times. Ticks then checks its values.
func NamesTime(column string) bool {
	return clock.MatchString(column) && !identifier.MatchString(column)
}

// Ticks returns the units per second of a column of Unix times, or 0 if it is not one. All positive values, from low to
// high, must be in this century. Values of zero or less mean "never".
func Ticks(low, high float64) int64 {
	const from, until = 946684800, 4102444800
	for _, unit := range []int64{1, 1e3, 1e6, 1e9} {
		if low >= from*float64(unit) && high < until*float64(unit) {
			return unit
		}
	}
	return 0
}

var updateName = regexp.MustCompile(`(?i)updat|modif|last`)

// NamesUpdate reports whether a column's name suggests that every update sets it.
func NamesUpdate(column string) bool { return updateName.MatchString(column) }

// Scores of names.
const (
	neverCreated = -3
	startTime    = -1
)

// createdName scores how clearly a name means the creation time. It is negative for times that change later.
func createdName(name string) float64 {
	name = strings.ToLower(name)
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(name, w) })
	}
	switch {
	case has("birth", "born", "dob"):
		return neverCreated
	case NamesUpdate(name), has("chang", "delet", "expir", "ship", "deliver", "due", "end", "finish", "clos", "valid",
		"next", "sched"):
		return -2
	case has("start"):
		return startTime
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
