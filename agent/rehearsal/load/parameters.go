package load

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

type Options struct {
	hour        time.Time // hour to replay; zero for the busiest
	Factor      float64   // multiplier for all rates; 0 for the instance's default
	Quantile    float64
	Projected   bool                 // whether the forecast statements run
	own         []workload.Statement // statements given by the user
	Roles       []string             // replay only these roles; empty for all
	dismissed   []string             // identifiers of statements that are left out
	Settings    map[string]string    // of the application's sessions
	headroom    bool
	goal        workload.Goal
	connections int

	CalledWithin   time.Duration // statements that were last called earlier are left out; 0 means none is
	WithStandbys   bool          // the standbys are read, for AddStandbys
	CatalogChanges bool          // the test changes the system catalogs, so frequent queries on them are load
}

var loadParameters = parameter.List[Options]{
	{Name: "hour", Read: readHour},
	{Name: "load", Read: func(o *Options, v string) error { return parameter.Factor(v, "load", &o.Factor) }},
	{Name: "factor", Read: func(o *Options, v string) error { return parameter.Factor(v, "factor", &o.Factor) }},
	{Name: "quantile", Read: func(o *Options, v string) error {
		return parameter.Quantile(v, "quantile", &o.Quantile)
	}},
	{Name: "headroom", Read: func(o *Options, v string) error { return parameter.Bool(v, "headroom", &o.headroom) }},
	{Name: "goal", Read: readGoal},
	{Name: "statements", Read: ReadStatements},
	{Name: "only_statements", Read: ReadOnlyStatements},
	{Name: "roles", Read: ReadRoles},
	{Name: "session_settings", Read: readSessionSettings},
	{Name: "dismiss", Read: func(o *Options, v string) (err error) {
		o.dismissed, err = dismiss.Parse(v)
		return err
	}},
	{Name: "connections", Read: func(o *Options, v string) error {
		return parameter.Int(v, "connections", 1, 1000, &o.connections)
	}},
}

func ReadOptions(params map[string]string) (Options, error) {
	o := Options{Quantile: 0.5, Projected: true}
	if err := loadParameters.Read(&o, "load", params); err != nil {
		return o, err
	}
	_, load := params["load"]
	_, factor := params["factor"]
	switch {
	case load && factor:
		return o, sqlerr.New(sqlerr.InvalidParameterValue, "parameters \"load\" and \"factor\" are synonyms").
			WithHint("Give one of them.")
	case !o.Projected && len(o.Roles) > 0:
		return o, sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"roles\" conflicts with \"only_statements\"").
			WithHint("Give one of them.")
	case !o.Projected && len(o.own) == 0:
		return o, sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"only_statements\" needs statements").
			WithHint("Add statements = $$5/s: SELECT ...$$.")
	}
	return o, nil
}

// readHour parses a timestamp, which is in UTC unless it has an offset.
func readHour(o *Options, v string) error {
	if strings.EqualFold(v, "busiest") {
		return nil
	}
	for _, zone := range []string{"", "Z07", "Z07:00", " Z07", " Z07:00"} {
		for _, layout := range []string{"2006-01-02 15:04", "2006-01-02 15:04:05", "2006-01-02T15:04:05"} {
			if at, err := time.Parse(layout+zone, v); err == nil {
				o.hour = at.UTC().Truncate(time.Hour)
				return nil
			}
		}
	}
	return parameter.Invalid("hour", v, "Give busiest, or an hour such as '2027-03-01 10:00', in UTC.")
}

func readGoal(o *Options, v string) (err error) {
	if o.goal, err = workload.ParseGoal(v); err != nil {
		return parameter.Invalid("goal", v, "Give a limit for p50, p95 or p99, such as 'p95 < 50 ms', or 'p95 < 3 x' "+
			"for three times the latency of a quiet server.")
	}
	return nil
}

func ReadRoles(o *Options, v string) error {
	for name := range strings.SplitSeq(v, ",") {
		o.Roles = append(o.Roles, strings.TrimSpace(name))
	}
	if slices.Contains(o.Roles, "") {
		return parameter.Invalid("roles", v, "Give the names of roles of the primary, such as 'shop, reports'.")
	}
	return nil
}

// sessionSetting matches what an application sets to choose its tenant. Other settings of PostgreSQL could change the role or
// the limits of the load.
var sessionSetting = regexp.MustCompile(`^(search_path|[a-z_]\w*(\.[a-z_]\w*)+)$`)

func readSessionSettings(o *Options, v string) error {
	o.Settings = map[string]string{}
	for item := range strings.FieldsFuncSeq(v, func(r rune) bool { return r == ';' || r == '\n' }) {
		name, value, hasValue := strings.Cut(item, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		if name == "" && !hasValue {
			continue
		}
		if !hasValue || !sessionSetting.MatchString(name) {
			return parameter.Invalid("session_settings", name,
				"Give search_path or custom settings with their values, such as 'app.tenant = 7; search_path = tenant_7, public'.")
		}
		o.Settings[name] = strings.TrimSpace(value)
	}
	return nil
}

func ReadOnlyStatements(o *Options, v string) error {
	var only bool
	err := parameter.Bool(v, "only_statements", &only)
	o.Projected = !only
	return err
}

// ReadStatements parses the user's statements and rejects any that is not a single query or data modification.
func ReadStatements(o *Options, v string) (err error) {
	const hint = "Give lines such as 5/s: SELECT * FROM orders WHERE id = $1."
	if o.own, err = workload.ParseStatements(v); err != nil {
		return parameter.Invalid("statements", v, hint)
	}
	wrong := slices.IndexFunc(o.own, func(s workload.Statement) bool {
		parsed, err := statement.Parse(s.Text)
		return err != nil || parsed.Kind != statement.Read && parsed.Kind != statement.Write
	})
	if wrong >= 0 {
		return parameter.Invalid("statements", o.own[wrong].Text, "Each must be one SELECT, INSERT, UPDATE, DELETE or MERGE.")
	}
	return nil
}

// Check validates the parameters of a load.
func Check(params map[string]string) error {
	_, err := ReadOptions(params)
	return err
}

// Dismissed returns the identifiers in the parameter dismiss.
func (o Options) Dismissed() []string { return o.dismissed }
