package findings

import (
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

// subject identifies, dates and rates a finding. The struct of each check embeds it, and finder.add fills it in.
type subject struct {
	Limit    forecast.Limit `json:"-"`
	At       time.Time      `json:"-"`
	DiskFree float64        `json:"-"` // 0 if unknown

	severity  string   // the severity of a finding without a date, and otherwise the highest one
	urgent    bool     // it is at least a warning, whatever its date
	minor     bool     // see Finding.Minor
	public    bool     // every role can read the same facts on the primary
	table     uint32   // readers of this table may see the finding even if it is not public
	sampled   []uint32 // see Finding.Sampled
	processes []string // see Finding.Processes

	privateEvidence string // see Finding
}

// privateSubject returns an undated subject for approvers and, unless table is 0, for the readers of a table.
func privateSubject(kind, object, severity string, table uint32) subject {
	return subject{Limit: forecast.Limit{Kind: kind, Object: object}, severity: severity, table: table}
}

// publicSubject returns an undated subject that every login may see.
func publicSubject(kind, object, severity string) subject {
	return subject{Limit: forecast.Limit{Kind: kind, Object: object}, severity: severity, public: true}
}

func (s *subject) setSubject(to subject) { *s = to }

// Share returns the fraction of the limit that is used.
func (s *subject) Share() float64 { return share(s.Limit) }

// moment formats a date, with the time of day if it is near.
func (s *subject) moment(at time.Time) string {
	if at.Sub(s.At) < 3*day {
		return at.UTC().Format("2006-01-02 15:04 MST")
	}
	return date(at)
}

// When returns the end of a sentence that gives the limit's date, or "" if there is none.
func (s *subject) When() string {
	switch l := s.Limit; {
	case l.P50.IsZero() && l.P10.After(s.At):
		return " possibly as early as " + s.moment(l.P10)
	case l.P50.IsZero():
		return ""
	case !l.P50.After(s.At):
		return " now"
	case l.P10.Equal(l.P90) && l.Basis.Model != ModelMeasured:
		return " on " + date(l.P50)
	default:
		return " around " + s.moment(l.P50)
	}
}

// Uncertainty describes what the limit's date depends on, or returns "" if it is certain or missing.
func (s *subject) Uncertainty() string {
	switch l := s.Limit; {
	case l.Basis.Model == ModelMeasured:
		return "The growth was measured since " + date(l.Basis.From) + "."
	case l.Basis.Model == limits.ModelTrend:
		return "Usage has risen steadily since about " + s.moment(l.Basis.From) + ". If that continues, the limit is " +
			"reached between " + s.moment(l.P10) + " and " + s.moment(l.P90) + "."
	case !l.P50.After(s.At) || s.moment(l.P10) == s.moment(l.P90):
		return ""
	case l.P90.IsZero():
		return "There is a 10% chance that the limit is reached before " + s.moment(l.P10) + "."
	default:
		return "There is an 80% chance that the limit is reached between " + s.moment(l.P10) + " and " +
			s.moment(l.P90) + "."
	}
}
