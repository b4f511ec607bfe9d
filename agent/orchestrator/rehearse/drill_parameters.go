package rehearse

import (
	"time"

	"foreshadow/sql/parameter"
	"foreshadow/sql/units"
)

type drillParameters struct {
	kind       string        // crash (default) or restore
	source     string        // for a restore: backup (default) or shadow
	damage     string        // none or wal
	background loadOptions   // the load that runs alongside the canary
	commit     string        // the canary's synchronous_commit; defaults to the database's
	goal       time.Duration // recovery time goal; 0 for none
	loss       time.Duration // allowed loss of acknowledged writes
}

var drillList = parameter.List[drillParameters]{
	choice("kind", func(d *drillParameters) *string { return &d.kind }, "crash", "restore"),
	choice("source", func(d *drillParameters) *string { return &d.source }, "backup", "shadow"),
	choice("damage", func(d *drillParameters) *string { return &d.damage }, "none", "wal"),
	choice("synchronous_commit", func(d *drillParameters) *string { return &d.commit }, "on", "off"),
	{Name: "statements", Read: func(d *drillParameters, v string) error { return readStatements(&d.background, v) }},
	{Name: "only_statements", Read: func(d *drillParameters, v string) error { return readOnlyStatements(&d.background, v) }},
	{Name: "roles", Read: func(d *drillParameters, v string) error { return readRoles(&d.background, v) }},
	{Name: "load", Read: func(d *drillParameters, v string) error {
		return parameter.Factor(v, "load", &d.background.factor)
	}},
	{Name: "goal", Read: func(d *drillParameters, v string) error { return interval(v, "goal", &d.goal) }},
	{Name: "max_loss", Read: func(d *drillParameters, v string) error { return interval(v, "max_loss", &d.loss) }},
}

// choice defines a parameter that has one of the allowed values.
func choice[T any](name string, field func(*T) *string, allowed ...string) parameter.Definition[T] {
	return parameter.Definition[T]{Name: name, Read: func(to *T, value string) error {
		return parameter.Choice(value, name, field(to), allowed...)
	}}
}

func interval(value, name string, to *time.Duration) error {
	now := time.Now()
	i, err := units.ParseInterval(value)
	if *to = i.Add(now).Sub(now); err != nil || *to <= 0 {
		return parameter.Invalid(name, value, "Give an interval such as '5 minutes'.")
	}
	return nil
}
