package policy

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/governance/policy/condition"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
)

// Definition is a policy as two accounts approve it: the plan of its request. Of When and Every one is set.
type Definition struct {
	Name     string               `json:"name"`
	Source   string               `json:"source"`
	When     *condition.Condition `json:"when,omitempty"`
	Every    string               `json:"every,omitempty"`
	TimeZone string               `json:"time_zone,omitempty"`
	Next     []time.Time          `json:"next,omitempty"` // the first runs of a schedule, which show what it means
	Do       string               `json:"do"`             // the statement as written

	// The envelope: runs within it need nobody. Action is the kind of the request that a run makes, "" if it makes none.
	Action       state.Kind `json:"action,omitempty"`
	Ends         time.Time  `json:"ends"`
	Runs         int        `json:"runs"`
	Instances    int        `json:"instances,omitempty"` // that may exist at a time
	MaxSize      int64      `json:"max_size_bytes,omitempty"`
	TTLSeconds   int64      `json:"ttl_seconds,omitempty"`   // of an instance
	PauseSeconds int64      `json:"pause_seconds,omitempty"` // after a run that a condition caused
	Asks         string     `json:"asks,omitempty"`          // why each run waits for people all the same

	// Masked has the columns that each instance masks, as state.Masked finds them in the plan of one that would be made now.
	Masked map[string]string `json:"masked,omitempty"`

	// With has the limits that the statement itself gave. ALTER keeps these and finds the others anew.
	With map[string]string `json:"with,omitempty"`

	WouldHaveFired []condition.Firing `json:"would_have_fired,omitempty"`
	Note           string             `json:"note,omitempty"`
}

// Parse reads the plan of a policy's request. Unknown fields are errors, because nothing would follow them.
func Parse(plan string) (Definition, error) {
	var d Definition
	r := json.NewDecoder(strings.NewReader(plan))
	r.DisallowUnknownFields()
	if err := r.Decode(&d); err != nil {
		return d, fmt.Errorf("read policy: %w", err)
	}
	return d, nil
}

// Args are the arguments of the policy's request, by which the replicated state judges what a run asks for.
func (d Definition) Args() map[string]string {
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	args := map[string]string{state.ArgEnds: number(int64(state.At(d.Ends))), state.ArgRuns: strconv.Itoa(d.Runs)}
	if d.Action != "" {
		args[state.ArgAction], args[state.ArgDo] = string(d.Action), d.Do
	}
	if d.Action == state.CreateInstance { // a successor has no limits, and so the least ones that there are
		args[state.ArgInstances], args[state.ArgMaxSize] = strconv.Itoa(max(d.Instances, 1)), number(max(d.MaxSize, 1))
		args[state.ArgLifetime] = number(max(d.TTLSeconds, 1) * 1000)
		if masked, _ := json.Marshal(d.Masked); len(d.Masked) > 0 { // texts always become JSON
			args[state.ArgMasked] = string(masked)
		}
	}
	return args
}

// Statement is what a run at a time executes: Do, filled in; nil for NOTIFY.
func (d Definition) Statement(at time.Time) (ast.Statement, error) {
	st, _, err := parse.Action(d.Do)
	return d.Fill(st, at), err
}

// Fill adds to a statement what it leaves to the policy: the limits of an instance, the day that AS OF counts from, and
// for each snapshot a name of its own, since nothing may take the name of one that is held.
func (d Definition) Fill(st ast.Statement, at time.Time) ast.Statement {
	switch st := st.(type) {
	case ast.CreateInstance:
		st.AsOf = d.asOf(st.AsOf, at)
		set := func(name, value string) {
			others := slices.DeleteFunc(slices.Clone(st.Params), func(p ast.Param) bool { return p.Name == name })
			st.Params = append(others, ast.Param{Name: name, Value: value})
		}
		if d.TTLSeconds != 0 {
			set("ttl", span(time.Duration(d.TTLSeconds)*time.Second))
		}
		if d.With["max_size"] != "" {
			set("max_size", strconv.FormatInt(d.MaxSize, 10))
		}
		return st
	case ast.CreateSnapshot:
		st.Name, st.AsOf = st.Name+at.UTC().Format("_20060102_1504"), d.asOf(st.AsOf, at)
		return st
	default:
		return st
	}
}

// relative are the words of PostgreSQL's times that count from the present.
var relative = regexp.MustCompile(`(?i)\b(now|yesterday|today|tomorrow)\b`)

// Relative says that a time counts from the present.
func Relative(text string) bool { return relative.MatchString(text) }

// asOf has the relative words of a time count from a moment, in the time zone of the schedule: a run that comes late is
// for the day on which it was due.
func (d Definition) asOf(text string, at time.Time) string {
	zone, err := location(d.TimeZone)
	if err != nil || d.Every == "" {
		return text
	}
	at = at.In(zone)
	return relative.ReplaceAllStringFunc(text, func(word string) string {
		days := map[string]int{"yesterday": -1, "today": 0, "tomorrow": 1}
		n, whole := days[strings.ToLower(word)]
		if !whole {
			return at.Format(time.RFC3339)
		}
		return at.AddDate(0, 0, n).Format(time.DateOnly)
	})
}

func param(params ast.Params, name string) string {
	for _, p := range params {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}
