package findings

import (
	"fmt"
	"slices"

	"foreshadow/forecast"
	"foreshadow/sql/online"
)

// isAcknowledged reports whether an acknowledgment names an object. Its finding must not be merged with others.
func (f *finder) isAcknowledged(object string) bool {
	return slices.ContainsFunc(f.Acknowledgments, func(a forecast.Acknowledgment) bool { return a.Object == object })
}

// acknowledge lowers the findings that the user has accepted to Info. They stay in the list, with the reason.
func (l *List) acknowledge(all []forecast.Acknowledgment) {
	for _, a := range all {
		matched := false
		for i := range l.Findings {
			f := &l.Findings[i]
			if f.Kind != a.Kind || a.Object != "*" && online.OneLine(f.Object) != online.OneLine(a.Object) {
				continue
			}

			matched = true
			if !l.At.Before(a.Until.Add(day)) {
				f.Evidence += " An acknowledgment ended on " + date(a.Until) + "."
			} else if !f.Acknowledged {
				f.Summary += fmt.Sprintf(" (Was %s; acknowledged until %s: %s)", f.Severity, date(a.Until), online.OneLine(a.Reason))
				f.Severity, f.Acknowledged = Info, true
			}
		}
		if !matched && a.Object != "*" {
			l.Note("The acknowledgment of %s %s matches no finding.", a.Kind, a.Object)
		}
	}
}
