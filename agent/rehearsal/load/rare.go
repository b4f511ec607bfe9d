package load

import (
	"regexp"

	"foreshadow/agent/rehearsal/workload"
)

// foreignKeyCheck matches the queries of PostgreSQL's foreign key triggers. pg_stat_statements counts those of deferred
// constraints as top-level statements.
var foreignKeyCheck = regexp.MustCompile(`(?s)^SELECT \S+ FROM .* x WHERE .*OPERATOR\(.* FOR KEY SHARE OF x\b`)

// negligibleTime is the weight of a statement that must not affect the coverage. It keeps the total above zero.
const negligibleTime = 1e-12

// AddRare adds the statements that have no forecast rate. They share the time that the forecast assigns to no
// statement. If there is no forecast, they are weighted by their time in pg_stat_statements.
func (p *Projection) AddRare() {
	usage := p.selected.sorted()
	allMS := negligibleTime
	var rareMS float64
	for _, u := range usage {
		if u.class == current {
			allMS += u.Ms
		}
		if !p.forecast[u.Fingerprint] {
			rareMS += u.Ms
		}
	}

	scale := 1.0
	if rareMS > 0 && !p.hour.IsZero() {
		scale = p.UnknownTime / rareMS
		p.UnknownTime = 0
	}
	for _, u := range usage {
		s := workload.Statement{Rows: u.Rows / max(1, u.Calls), Measured: true, Time: scale * u.Ms}
		switch {
		case u.class == occasional:
			s.Time = negligibleTime
		case u.class != current || u.Calls == 0 || p.forecast[u.Fingerprint]:
			continue
		case u.Text == "":
			p.Textless++
			p.TextlessShare += u.Ms / allMS
			p.UnknownTime += s.Time
			if u.Fingerprint != "0" && u.Readings > 0 {
				p.Unread++
			}
			continue
		}
		s.Text = withoutConstants(u.Text)
		p.add(u, s)
	}
}
