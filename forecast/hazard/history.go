package hazard

import (
	"maps"
	"math"
	"slices"
	"time"

	"foreshadow/forecast"
)

const day = 24 * time.Hour

// The events that create and drop a table. Every event except creation counts as a change.
const (
	CreateTable = "create_table"
	DropTable   = "drop_table"
)

// history is a schema's history, with times in days since epoch.
type history struct {
	epoch  time.Time
	tables []tableHistory // sorted by name
}

// tableHistory is the history of one table. Changes on the same day, such as of one migration, count as one.
type tableHistory struct {
	name    string
	born    float64
	gone    float64 // +Inf while the table exists
	changes []float64
	kinds   map[string]float64 // event counts by kind, except creation; nil before the first event
}

// newHistory groups events by table. They are complete from since or, if that is zero, from the first event. A table
// whose creation is unknown starts at its first event, unless tables gives an earlier time. A re-created table
// continues its history.
func newHistory(events []forecast.SchemaEvent, since time.Time, tables []Table) *history {
	events = slices.Clone(events)
	slices.SortStableFunc(events, func(a, b forecast.SchemaEvent) int { return a.At.Compare(b.At) })
	if since.IsZero() && len(events) > 0 {
		since = events[0].At
	}

	h := &history{epoch: since.Truncate(day)}
	byName := map[string]*tableHistory{}
	for _, t := range tables {
		l := &tableHistory{name: t.Name, born: -math.Expm1(defaultModel.mean[0]), gone: math.Inf(1)} // the mean age in the training data
		if !t.Since.IsZero() {
			l.born = h.day(t.Since)
		}
		byName[t.Name] = l
	}

	for _, e := range events {
		if e.Relation == "" {
			continue
		}
		at := h.day(e.At)
		l := byName[e.Relation]
		if l == nil {
			l = &tableHistory{name: e.Relation, born: at, gone: math.Inf(1)}
			byName[e.Relation] = l
		}
		l.gone = math.Inf(1)
		if e.Kind == DropTable {
			l.gone = at
		}

		if e.Kind == CreateTable && l.kinds == nil {
			l.born = at
		}
		if l.kinds == nil {
			l.kinds = map[string]float64{}
		}
		if e.Kind != CreateTable {
			l.kinds[e.Kind]++
			if n := len(l.changes); n == 0 || math.Floor(l.changes[n-1]) < math.Floor(at) {
				l.changes = append(l.changes, at)
			}
		}
	}

	for _, t := range tables {
		byName[t.Name].gone = math.Inf(1)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		h.tables = append(h.tables, *byName[name])
	}
	return h
}

func (h *history) day(at time.Time) float64 { return at.Sub(h.epoch).Hours() / 24 }

// alive reports whether the table existed at a day, as far as was known then.
func (l *tableHistory) alive(at float64) bool { return l.born < at && at <= l.gone }

// before counts the changes before a day.
func (l *tableHistory) before(at float64) int {
	i, _ := slices.BinarySearch(l.changes, at)
	return i
}

// changed reports whether a change followed within a number of days.
func (l *tableHistory) changed(at, within float64) bool {
	i := l.before(at)
	return i < len(l.changes) && l.changes[i] < at+within
}
