package load

import (
	"slices"
	"strings"

	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/statement"
)

// standbyUse is how the standbys use a statement.
type standbyUse struct {
	names       []string
	isExclusive bool    // it is no load of the primary
	rate        float64 // recent calls per second, of all standbys together
	share       float64 // the sum of its shares of each standby's time
}

// standbySelection is the load of one standby.
type standbySelection struct {
	activity.Standby
	selected selection
}

// AddStandbys adds the queries of the standbys, if Options.WithStandbys was set. They get no rate and no weight, because the instance
// stands for the primary.
func (p *Projection) AddStandbys() {
	indexes := map[string]int{} // by fingerprint
	for i, o := range p.origins {
		indexes[o.Fingerprint] = i
	}

	for _, standby := range p.standbys {
		// A former primary still lists its writes.
		reads := slices.DeleteFunc(standby.selected.sorted(), func(o *origin) bool {
			return !o.isLoad() || o.Text == "" || o.parsed.Kind != statement.Read
		})
		allMS := negligibleTime
		for _, o := range reads {
			allMS += o.Ms
		}

		rates := standby.Rates()
		for _, o := range reads {
			if _, isKnown := indexes[o.Fingerprint]; !isKnown {
				indexes[o.Fingerprint] = len(p.Statements)
				o.standbys.isExclusive = true
				p.add(o, workload.Statement{Text: withoutConstants(o.Text), Rows: o.Rows / max(1, o.Calls), Measured: true,
					Time: negligibleTime})
			}

			i := indexes[o.Fingerprint]
			p.addRoles(i, o.roles)
			use := &p.origins[i].standbys
			use.names = append(use.names, standby.Name)
			use.rate += rates[o.Fingerprint]
			use.share += o.Ms / allMS
		}
	}
}

func (p *Projection) addRoles(index int, roles []string) {
	s := &p.Statements[index]
	for _, role := range roles {
		if !slices.Contains(s.Roles, role) {
			s.Roles = append(slices.Clip(s.Roles), role)
		}
	}
}

func (p *Projection) standbyUse(index int) standbyUse {
	if o := p.origins[index]; o != nil {
		return o.standbys
	}
	return standbyUse{}
}

// TotalRate returns the calls per second of a statement on all servers.
func (p *Projection) TotalRate(index int) float64 {
	return p.Statements[index].Rate + p.standbyUse(index).rate
}

// StandbyShare returns the sum of a statement's shares of each standby's time.
func (p *Projection) StandbyShare(index int) float64 { return p.standbyUse(index).share }

// OnlyOnStandbys returns a phrase such as "on standby db2:5432" if the primary does not run a statement, and otherwise "".
func (p *Projection) OnlyOnStandbys(index int) string {
	if use := p.standbyUse(index); use.isExclusive {
		return use.String()
	}
	return ""
}

func (u standbyUse) String() string {
	switch {
	case len(u.names) == 0:
		return ""
	case u.isExclusive:
		return "on standby " + strings.Join(u.names, " and ")
	}
	return "also on standby " + strings.Join(u.names, " and ")
}
