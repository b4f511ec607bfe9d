package policy

import (
	"cmp"
	"strings"
	"time"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// limits holds a policy's parameters. Omitted ones are zero, except ends and pause.
type limits struct {
	now, ends       time.Time
	runs, instances int
	maxSize         int64
	ttl, pause      time.Duration
	given           map[string]string
}

var parameters = parameter.List[limits]{
	{Name: "ends", Read: readEnd},
	{Name: "runs", Read: func(l *limits, v string) error { return parameter.Int(v, "runs", 1, 1_000_000, &l.runs) }},
	{Name: "instances", Read: func(l *limits, v string) error { return parameter.Int(v, "instances", 1, 100, &l.instances) }},
	{Name: "max_size", Read: func(l *limits, v string) error { return readSize(v, &l.maxSize) }},
	{Name: "ttl", Read: func(l *limits, v string) error { return readSpan(v, "ttl", time.Minute, &l.ttl) }},
	{Name: "pause", Read: func(l *limits, v string) error { return readSpan(v, "pause", time.Second, &l.pause) }},
}

func readLimits(params ast.Params, now time.Time) (limits, error) {
	l := limits{now: now, ends: now.Add(maxLifetime), pause: defaultPause, given: params.Map()}
	err := parameters.Read(&l, "predictive policy", l.given)
	l.ends = l.ends.UTC().Truncate(time.Second)
	l.given["ends"] = l.ends.Format(time.RFC3339) // so that ALTER keeps the date, not the interval
	return l, err
}

// readEnd parses an interval, or a date with an optional time in UTC.
func readEnd(l *limits, v string) error {
	l.ends = time.Time{}
	if i, err := units.ParseInterval(v); err == nil {
		l.ends = i.Add(l.now)
	}
	for _, layout := range []string{time.DateOnly, "2006-01-02 15:04", time.DateTime, "2006-01-02 15:04:05Z07", time.RFC3339} {
		if t, err := time.Parse(layout, v); err == nil {
			l.ends = t
		}
	}
	switch {
	case l.ends.IsZero():
		return parameter.Invalid("ends", v, "Give an interval such as '90 days', or a day such as '2027-03-01'.")
	case !l.ends.After(l.now):
		return sqlerr.New(sqlerr.InvalidParameterValue, "the policy would have ended on %s", formatTime(l.ends)).
			WithHint("Give a later end, such as ends = '90 days'.")
	case l.ends.After(l.now.Add(maxLifetime)):
		return sqlerr.New(sqlerr.InvalidParameterValue, "the policy would end more than 90 days ahead, on %s", formatTime(l.ends)).
			WithHint("Both accounts must review a policy at least every 90 days. ALTER PREDICTIVE POLICY renews it.")
	}
	return nil
}

func readSize(v string, to *int64) error { return parameter.Size(v, "max_size", "1MB", "20GB", to) }

// readSpan parses an interval between shortest and one year.
func readSpan(v, name string, shortest time.Duration, to *time.Duration) error {
	i, err := units.ParseInterval(v)
	start := time.Unix(0, 0).UTC()
	*to = i.Add(start).Sub(start)
	if err != nil || *to < shortest || *to > 366*day {
		return parameter.Invalid(name, v, "Give an interval of up to a year, such as '7 days'.")
	}
	return nil
}

// kindOf returns the kind of request that a statement creates, or "" if it creates none. ok is false if a policy cannot
// run the statement.
func kindOf(st ast.Statement) (kind state.Kind, ok bool) {
	switch st := st.(type) {
	case nil, ast.RunLoad, ast.RunDrill: // nil is NOTIFY
		return "", true
	case ast.TestRelease:
		if st.Horizon == "" {
			return "", true
		}
		return state.CreateInstance, true
	case ast.CreateInstance:
		return state.CreateInstance, true
	case ast.AlterInstance:
		return state.RefreshInstance, st.Refresh
	case ast.CreateSnapshot:
		return state.CreateSnapshot, true
	default:
		return "", false
	}
}

// limitAction sets the limits of the policy's statement, and rejects limits that do not apply to it.
func (d *Definition) limitAction(in Intent, l limits) error {
	kind, ok := kindOf(in.Statement.Action)
	if !ok {
		return sqlerr.New(sqlerr.FeatureNotSupported, "a predictive policy cannot run this statement").
			WithHint("It can run CREATE PREDICTIVE INSTANCE, ALTER PREDICTIVE INSTANCE ... REFRESH, CREATE SNAPSHOT, " +
				"TEST RELEASE, RUN LOAD and RUN DRILL, or NOTIFY.")
	}
	d.Action = kind
	successor := isSuccessor(in.Statement.Action)
	if kind == state.CreateInstance && !successor {
		return d.limitInstances(in, l)
	}
	if successor {
		d.Asks = "both accounts decide on each successor"
	}
	for _, name := range instanceLimits {
		if l.given[name] != "" {
			return sqlerr.New(sqlerr.InvalidParameterValue, "parameter %q limits instances, and this policy builds none that "+
				"have limits", name).WithHint("Omit it.")
		}
	}
	return nil
}

// isSuccessor reports whether a statement creates a successor, which has no lifetime limit.
func isSuccessor(st ast.Statement) bool {
	create, ok := st.(ast.CreateInstance)
	return ok && strings.EqualFold(create.Params.Map()["role"], "successor")
}

// instanceLimits lists the limits that apply only to instances.
var instanceLimits = []string{"instances", "max_size", "ttl"}

// limitInstances sets the instance limits from the statement, the policy's parameters or the agent's defaults, in that
// order.
func (d *Definition) limitInstances(in Intent, l limits) error {
	own := limits{ttl: testLifetime}
	create, named := in.Statement.Action.(ast.CreateInstance)
	if named {
		own.ttl = 0
		if v := create.Params.Map()["ttl"]; v != "" {
			if err := readSpan(v, "ttl", time.Second, &own.ttl); err != nil {
				return err
			}
		}
		if v := create.Params.Map()["max_size"]; v != "" {
			if err := readSize(v, &own.maxSize); err != nil {
				return err
			}
		}
	}

	d.Instances, d.MaxSize = cmp.Or(l.instances, 1), cmp.Or(own.maxSize, l.maxSize, in.MaxSize)
	d.TTLSeconds = int64(cmp.Or(own.ttl, l.ttl, in.TTL) / time.Second)
	switch {
	case l.ttl != 0 && own.ttl > l.ttl:
		return contradiction("ttl")
	case l.maxSize != 0 && own.maxSize > l.maxSize:
		return contradiction("max_size")
	case d.MaxSize > in.MaxSize:
		return sqlerr.New(sqlerr.InvalidParameterValue, "max_size exceeds the agent's limit of %d MB", in.MaxSize>>20).
			WithHint("Give a smaller max_size, or raise the agent's setting instances.max-size to %dMB.", (d.MaxSize-1)>>20+1)
	case named && d.Instances > 1:
		return sqlerr.New(sqlerr.InvalidParameterValue, "instances = %d contradicts a statement that always builds \"%s\"",
			d.Instances, create.Name).WithHint("Omit instances.")
	}
	return nil
}

func contradiction(name string) error {
	return sqlerr.New(sqlerr.InvalidParameterValue, "the statement asks for more than the policy's %s", name).
		WithHint("Omit %s in one of the two, or make them agree.", name)
}
