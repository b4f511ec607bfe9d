package policy

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"foreshadow/agent/governance/policy/condition"
	"foreshadow/agent/governance/policy/cron"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/sqlerr"
)

const (
	day          = 24 * time.Hour
	maxLifetime  = 90 * day // maximum lifetime of a policy
	defaultRuns  = 10       // default run limit for a condition
	defaultPause = 7 * day
	testLifetime = day              // lifetime of a TEST RELEASE instance
	maxSnapshots = 100              // snapshots per schedule; every agent stores their plans
	minTTL       = 10 * time.Minute // minimum lifetime of a scheduled instance
)

// Intent is a CREATE PREDICTIVE POLICY statement with its clauses evaluated. For ALTER, Merge produces the statement.
type Intent struct {
	Statement ast.CreatePolicy
	Source    string
	Within    time.Duration // the condition's horizon
	MaxSize   int64         // the agent's maximum instance size
	TTL       time.Duration // the default instance lifetime
	Now       time.Time
}

// Define validates a policy and returns its definition. Errors have a SQLSTATE and a hint. Checks that need data are
// left to the caller: whether Statement can be planned, whether the condition can be evaluated, and when it would have
// fired.
func Define(in Intent) (Definition, error) {
	st := in.Statement
	d := Definition{Name: st.Name, Source: in.Source, Do: strings.Trim(st.Do, "; \t\r\n")}
	if err := checkName(st.Name); err != nil {
		return d, err
	}
	l, err := readLimits(st.Params, in.Now)
	if err == nil {
		d.With, d.Ends = l.given, l.ends
		err = d.limitAction(in, l)
	}
	if err != nil {
		return d, err
	}
	if st.When != nil {
		return d, d.onCondition(in, l)
	}
	return d, d.onSchedule(in, l)
}

// checkName rejects names that could be mistaken for others, because an operator who pauses a policy in a hurry types
// the name as displayed.
func checkName(name string) error {
	unseen := func(r rune) bool { return !unicode.IsPrint(r) }
	if len(name) > 63 || strings.TrimSpace(name) != name || strings.ContainsFunc(name, unseen) {
		return sqlerr.New(sqlerr.InvalidName, "invalid name for a predictive policy: %q", name).
			WithHint("Use at most 63 bytes, without invisible characters.")
	}
	return nil
}

func (d *Definition) onCondition(in Intent, l limits) error {
	c, err := condition.Parse(*in.Statement.When, in.Within)
	d.When, d.Runs, d.PauseSeconds = &c, cmp.Or(l.runs, defaultRuns), int64(l.pause/time.Second)
	return err
}

// onSchedule fills in a scheduled policy. The default run limit is the number of scheduled times before it ends.
func (d *Definition) onSchedule(in Intent, l limits) error {
	if l.given["pause"] != "" {
		return sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"pause\" needs a condition").
			WithHint("Omit it. The schedule determines when the policy runs.")
	}

	zone, err := location(in.Statement.TimeZone)
	if err != nil {
		return err
	}
	d.Every, d.TimeZone = strings.Join(strings.Fields(in.Statement.Every), " "), zone.String()
	s, err := d.schedule()
	if err != nil {
		return err
	}

	shortGap, longGap := maxLifetime, time.Duration(0)
	for at := s.Next(in.Now); at.Before(d.Ends); d.Runs++ {
		if d.Runs < 3 {
			d.Next = append(d.Next, at)
		}
		gap := s.Next(at).Sub(at)
		shortGap, longGap, at = min(shortGap, gap), max(longGap, gap), at.Add(gap)
	}

	if d.Runs == 0 {
		return sqlerr.New(sqlerr.InvalidParameterValue, "schedule \"%s\" does not come before the policy ends", d.Every).
			WithDetail("The first run would be on %s, and the policy ends on %s.", formatTime(s.Next(in.Now)), formatTime(d.Ends)).
			WithHint("Choose another schedule, or a later end: at most 90 days ahead.")
	}
	if l.runs != 0 {
		d.Runs = l.runs
	}
	if d.Action == state.CreateSnapshot && d.Runs > maxSnapshots {
		return sqlerr.New(sqlerr.InvalidParameterValue, "the policy would take %d snapshots, more than %d", d.Runs, maxSnapshots).
			WithHint("Choose a less frequent schedule or fewer runs: each snapshot retains its history until DROP SNAPSHOT.")
	}
	return d.fitTTL(in, shortGap, longGap)
}

func (d *Definition) schedule() (cron.Schedule, error) {
	zone, err := location(d.TimeZone)
	if err != nil {
		return cron.Schedule{}, err
	}
	return cron.Parse(d.Every, zone)
}

// fitTTL lets a scheduled instance last until the next run has replaced it. A lifetime that the statement gives must end
// before that run. shortGap and longGap are the shortest and longest intervals between runs.
func (d *Definition) fitTTL(in Intent, shortGap, longGap time.Duration) error {
	st, builds := in.Statement.Action.(ast.CreateInstance)
	ttl := time.Duration(d.TTLSeconds) * time.Second
	if isSuccessor(st) {
		ttl = maxLifetime
	}
	hasOwnTTL := isSuccessor(st) || d.With["ttl"] != "" || st.Params.Map()["ttl"] != ""
	canReplace := !hasOwnTTL && shortGap-expiryMargin(shortGap) >= minTTL

	switch {
	case !builds || d.Runs == 1:
	case canReplace:
		d.Replace = true
		d.TTLSeconds = int64((longGap + min(longGap, day)) / time.Second) // includes time for the next build
	case ttl >= shortGap:
		return sqlerr.New(sqlerr.InvalidParameterValue, "predictive instance \"%s\" would still exist at the next run",
			st.Name).WithHint("Choose a less frequent schedule or a shorter ttl.")
	}
	return nil
}

// expiryMargin returns the margin between an instance's expiry and the next run.
func expiryMargin(between time.Duration) time.Duration { return min(between/10, 5*time.Minute) }

// starting returns the definition for a run that starts now, possibly late, with the TTL shortened to end before the
// next run unless that replaces the instance.
func (p plan) starting(now time.Time) Definition {
	d := p.def
	if d.Every != "" && d.Runs > 1 && !d.Replace {
		left := p.schedule.Next(now).Sub(now)
		d.TTLSeconds = min(d.TTLSeconds, int64(max(left-expiryMargin(left), minTTL)/time.Second))
	}
	return d
}

// location looks up a time zone case-insensitively, as PostgreSQL does. The default is UTC, never the host's zone.
func location(name string) (*time.Location, error) {
	if name == "" {
		return time.UTC, nil
	}
	words := []byte(strings.ToLower(name)) // capitalized as in Europe/Berlin
	for i := range words {
		if i == 0 || strings.IndexByte("/_-", words[i-1]) >= 0 {
			words[i] = strings.ToUpper(string(words[i]))[0]
		}
	}
	for _, spelling := range []string{name, string(words), strings.ToUpper(name)} {
		if z, err := time.LoadLocation(spelling); err == nil && !strings.EqualFold(spelling, "local") {
			return z, nil
		}
	}
	return nil, sqlerr.New(sqlerr.InvalidParameterValue, "time zone \"%s\" not recognized", name).
		WithHint("Give a name such as 'Europe/Berlin'. SELECT name FROM pg_timezone_names lists them.")
}

// Merge returns the complete policy statement that results from an ALTER. Omitted clauses keep their values, and limits
// that no longer apply are dropped.
func Merge(d Definition, st ast.AlterPolicy) (ast.CreatePolicy, error) {
	out := ast.CreatePolicy{Name: d.Name, When: st.When, Every: st.Every, TimeZone: st.TimeZone,
		Do: st.Do, Action: st.Action, Notice: st.Notice}
	if out.Every != "" {
		out.TimeZone = cmp.Or(st.TimeZone, d.TimeZone)
	}
	if st.When == nil && st.Every == "" {
		out.Every, out.TimeZone = d.Every, d.TimeZone
		if c := d.When; c != nil {
			out.When = &ast.Condition{Kind: c.Kind, Object: c.Object, Measure: c.Measure, Value: c.Value,
				Within: span(c.Within)}
		}
	}

	if st.Do == "" {
		var err error
		out.Do = d.Do
		if out.Action, out.Notice, err = parse.Action(d.Do); err != nil {
			return out, err
		}
	}

	limits := maps.Clone(d.With)
	if out.When == nil {
		delete(limits, "pause")
	}
	if kind, _ := kindOf(out.Action); kind != state.CreateInstance || isSuccessor(out.Action) {
		maps.DeleteFunc(limits, func(name, _ string) bool { return slices.Contains(instanceLimits, name) })
	}
	maps.Copy(limits, st.Params.Map())
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		out.Params = append(out.Params, ast.Param{Name: name, Value: limits[name]})
	}
	return out, nil
}
