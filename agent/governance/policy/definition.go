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

// Definition is a policy as two accounts approve it, and is stored as the plan of its request. Exactly one of When and
// Every is set.
type Definition struct {
	Name     string               `json:"name"`
	Source   string               `json:"source"`
	When     *condition.Condition `json:"when,omitempty"`
	Every    string               `json:"every,omitempty"`
	TimeZone string               `json:"time_zone,omitempty"`
	Next     []time.Time          `json:"next,omitempty"` // the first scheduled runs, shown to approvers
	Do       string               `json:"do"`             // the statement as written

	// The following fields are the envelope: runs within these limits need no approval. Action is the kind of request
	// that a run creates, or "" if it creates none.
	Action       state.Kind `json:"action,omitempty"`
	Ends         time.Time  `json:"ends"`
	Runs         int        `json:"runs"`
	Instances    int        `json:"instances,omitempty"` // maximum concurrent instances
	MaxSize      int64      `json:"max_size_bytes,omitempty"`
	TTLSeconds   int64      `json:"ttl_seconds,omitempty"`   // instance lifetime
	PauseSeconds int64      `json:"pause_seconds,omitempty"` // cooldown after a condition's run
	Asks         string     `json:"asks,omitempty"`          // why every run still needs approval

	// Replace says that each run replaces the instance of the last one. Otherwise that instance expires before the run.
	Replace bool `json:"replaces_instance,omitempty"`

	// Masked lists the columns that each instance masks, taken by state.Masked from a trial plan.
	Masked map[string]string `json:"masked,omitempty"`

	// With holds the limits given in the statement. ALTER keeps them and recomputes the others.
	With map[string]string `json:"with,omitempty"`

	WouldHaveFired []condition.Firing `json:"would_have_fired,omitempty"`
	Note           string             `json:"note,omitempty"`
}

// Parse parses the plan of a policy's request. Unknown fields are errors, because they would not be enforced.
func Parse(plan string) (Definition, error) {
	var d Definition
	if err := state.DecodePlan(plan, &d); err != nil {
		return d, fmt.Errorf("read policy: %w", err)
	}
	return d, nil
}

// Args returns the request arguments that the state machine uses to check a run against the envelope.
func (d Definition) Args() map[string]string {
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	args := map[string]string{state.ArgEnds: number(int64(state.At(d.Ends))), state.ArgRuns: strconv.Itoa(d.Runs)}
	if d.Action != "" {
		args[state.ArgAction], args[state.ArgDo] = string(d.Action), d.Do
	}
	if d.Action == state.CreateInstance { // a successor has no limits, so it gets the smallest valid values
		args[state.ArgInstances], args[state.ArgMaxSize] = strconv.Itoa(max(d.Instances, 1)), number(max(d.MaxSize, 1))
		args[state.ArgLifetime] = number(max(d.TTLSeconds, 1) * 1000)
	}
	if masked, _ := json.Marshal(d.Masked); len(d.Masked) > 0 { // cannot fail for strings
		args[state.ArgMasked] = string(masked)
	}
	if d.Replace {
		args[state.ArgReplaceInstance] = "true"
	}
	return args
}

// Replaces reports whether a run may take the place of an instance.
func (d Definition) Replaces(in state.Instance) bool {
	return d.Replace && in.Exists && in.Policy == d.Name
}

// Statement returns Do, filled in for a run at the given time, or nil for NOTIFY.
func (d Definition) Statement(at time.Time) (ast.Statement, error) {
	st, _, err := parse.Action(d.Do)
	return d.Fill(st, at), err
}

// Fill completes a statement for one run. It sets the instance limits, resolves a relative AS OF, and gives each
// snapshot a unique name.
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

// relative matches PostgreSQL's relative time keywords.
var relative = regexp.MustCompile(`(?i)\b(now|yesterday|today|tomorrow)\b`)

// Relative reports whether a time literal is relative to the present.
func Relative(text string) bool { return relative.MatchString(text) }

// asOf resolves relative keywords against the due time, in the schedule's time zone, so that a late run still refers to
// the day on which it was due.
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
