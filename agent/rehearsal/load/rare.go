package load

import (
	"regexp"

	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
)

// ForeignKeyCheck matches the queries of PostgreSQL's foreign key triggers. pg_stat_statements counts those of deferred
// constraints as top-level statements.
var ForeignKeyCheck = regexp.MustCompile(`(?s)^SELECT \S+ FROM .* x WHERE .*OPERATOR\(.* FOR KEY SHARE OF x\b`)

// AddRare adds the statements that have no forecast rate. They share the time that the forecast assigns to no
// statement. If there is no forecast, they are weighted by their time in pg_stat_statements.
func (p *Projection) AddRare(usage []*forecast.RoleUsage, omitted map[string]bool) {
	var allMS, rareMS float64
	for _, u := range usage {
		allMS += u.Ms
		if !p.forecast[u.Fingerprint] {
			rareMS += u.Ms
		}
	}
	if rareMS == 0 {
		return
	}

	scale := p.UnknownTime / rareMS
	if p.hour.IsZero() {
		scale = 1
	}
	p.UnknownTime = 0
	for _, u := range usage {
		switch {
		case p.forecast[u.Fingerprint] || omitted[u.Fingerprint]:
		case u.Text == "":
			p.Textless, p.TextlessShare = p.Textless+1, p.TextlessShare+u.Ms/allMS
			p.UnknownTime += scale * u.Ms
		default:
			p.Statements = append(p.Statements, workload.Statement{Text: withoutConstants(u.Text),
				Rows: u.Rows / max(1, u.Calls), Measured: true, Time: scale * u.Ms})
		}
	}
}
