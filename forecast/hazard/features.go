package hazard

import "math"

// features is the number of regressors.
const features = 10

// halfLives, in days, weight past changes.
var halfLives = [...]float64{30, 90, 365}

// The prior activity of a new schema. It has the weight of usualDays of history, which halves every usualDays.
const (
	usualActivity = 6.3e-4
	usualDays     = 30
)

// activity is the rate of changes per table and day, with recent changes weighted more.
type activity struct{ slow, fast float64 }

// activityAt uses half-lives of a year and a quarter, normalized by the actual length of the history.
func (h *history) activityAt(at float64) activity {
	var a activity
	tables := 0.0
	for _, l := range h.tables {
		if l.born >= at {
			continue
		}
		if l.alive(at) {
			tables++
		}
		a.slow += l.decayed(at, 365)
		a.fast += l.decayed(at, 90)
	}
	tables, unknown := max(tables, 1), usualDays*math.Exp2(-at/usualDays)
	a.slow = (a.slow + tables*unknown*usualActivity) / (tables * (exposure(at, 365) + unknown))
	a.fast = (a.fast + tables*unknown*a.slow) / (tables * (exposure(at, 90) + unknown))
	return a
}

// exposure returns the effective number of days that a decayed count covers.
func exposure(days, halfLife float64) float64 {
	return halfLife / math.Ln2 * (1 - math.Exp2(-max(days, 1)/halfLife))
}

// decayed returns the exponentially decayed count of changes before a day.
func (l *tableHistory) decayed(at, halfLife float64) float64 {
	sum := 0.0
	for _, c := range l.changes[:l.before(at)] {
		sum += math.Exp2((c - at) / halfLife)
	}
	return sum
}

// featuresAt computes a table's features from the data known on a day.
func (l *tableHistory) featuresAt(at float64, a activity) [features]float64 {
	age := at - l.born
	n := l.before(at)
	since := age
	if n > 0 {
		since = at - l.changes[n-1]
	}
	x := [features]float64{math.Log1p(age), math.Log1p(float64(n)), math.Log1p(since)}
	for i, half := range halfLives {
		x[3+i] = math.Log1p(l.decayed(at, half))
	}
	x[6] = math.Log(a.slow + 1e-5)
	x[7] = math.Log((a.fast + 1e-5) / (a.slow + 1e-5))
	x[8] = math.Exp(-age / 60)
	x[9] = math.Log((float64(n) + 0.5) / (age + 365)) // lifetime rate
	return x
}
