package console

import (
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/predict/findings"
)

const (
	maxListed        = 5                  // findings, and requests
	saturatedPercent = 90                 // of a resource, from which it needs attention even without a forecast
	failedTestWindow = 7 * 24 * time.Hour // how long a failed test needs attention, unless another of its kind follows
)

// attention is the top of the overview. "Nothing needs attention" requires that Items and Unexamined are both empty.
type attention struct {
	Items      []attentionItem
	Unexamined []string
	Tests      answer // the latest ones
	SQL        string
}

type attentionItem struct{ State, Text, URL string }

// Attention summarizes the page's answers and a few queries of its own. It takes over the page's notices.
func (v *view) Attention(capture, found answer, limits list) *attention {
	waiting, gaps, resources := v.Read("waiting"), v.Read("gaps"), v.Read("resources")
	notices := v.notices
	statements, tests := v.Read("sampled_statements"), v.Read("rehearsals", "") // what these omit hides no problem
	v.notices = nil

	a := &attention{Tests: tests}
	a.Tests.Rows = tests.Rows[:min(3, len(tests.Rows))]
	a.addCapture(capture.First(), gaps)
	a.addFindings(found)
	a.addResources(resources, found)
	a.addFailedTests(tests, v.Now, pageURL(v.Database, "tests/"))
	for _, r := range waiting.Rows[:min(maxListed, len(waiting.Rows))] {
		expires := formatTime("2 Jan 15:04 MST", r["expires_at"])
		a.add("waiting", pageURL(v.Database, "requests/"+r["request_id"]), "Request %s (%s %s) needs approval by %s before %s.",
			r["request_id"], humanize(r["kind"]), truncate(80, r["target"]), r["missing"], expires)
	}

	if limits.Empty() {
		a.omit("No limits have been forecast yet.")
	}
	if n := limits.First()["unjudged"]; n != "" {
		a.omit("Limits with too little history for a date: %s.", n)
	}
	if len(statements.Rows) == 0 {
		a.omit("Slow statements: pg_stat_statements has provided no samples.")
	}
	for _, n := range notices {
		a.omit("Note: %s. %s", n.Message, n.Hint)
	}

	for _, read := range []answer{capture, gaps, found, resources, tests, waiting, statements, limits.answer} {
		a.SQL += read.SQL + "\n\n"
		if read.Error != nil {
			a.omit("A query failed: %s.", read.Error.Message)
		}
	}
	return a
}

func (a *attention) add(state, url, format string, args ...any) {
	a.Items = append(a.Items, attentionItem{state, fmt.Sprintf(format, args...), url})
}

func (a *attention) omit(format string, args ...any) {
	a.Unexamined = append(a.Unexamined, fmt.Sprintf(format, args...))
}

func (a *attention) addCapture(capture row, gaps answer) {
	switch capture["state"] {
	case "streaming":
		if capture["message"] != "" {
			a.add(findings.Warning, "", "Capture: %s", capture["message"])
		}
	case "", "starting", "copying", "observing":
		a.omit("Recent changes: this agent is not streaming them. %s", capture["message"])
	default:
		a.add(findings.Critical, "", "No changes arrive, because capture is %s. %s", capture["state"], capture["message"])
	}

	if len(gaps.Rows) > 0 {
		a.add(findings.Warning, "", "The history has a new gap: %s.", gaps.First()["reason"])
	}
}

// addFindings expects the most severe findings first.
func (a *attention) addFindings(found answer) {
	for i, f := range found.Rows {
		if f["severity"] == findings.Info {
			return
		}
		url := fmt.Sprint("#finding-", i)
		if i == maxListed {
			a.add(f["severity"], url, "Further findings: %.0f.", float(f["critical"])+float(f["warnings"])-maxListed)
			return
		}
		a.add(f["severity"], url, "%s", f["finding"])
	}
}

// addResources covers a resource that is saturated now, but has too little history for a finding.
func (a *attention) addResources(resources, found answer) {
	measured := map[string]bool{}
	for _, r := range resources.Rows {
		kind, current, limit := r["limit_kind"], r["current_value"], r["max_value"]
		measured[kind] = true
		reported := slices.ContainsFunc(found.Rows, func(f row) bool { return f["kind"] == kind && f["object"] == r["object"] })
		if !reported && percent(current, limit) >= saturatedPercent {
			a.add(findings.Warning, "", "%s (%s): %s in use.", humanize(kind), r["object"], used(r["unit"], current, limit))
		}
	}

	for _, kind := range []string{"cpu", "memory", "disk", "connections"} {
		if !measured[kind] {
			a.omit("%s of the primary: no measurements.", humanize(kind))
		}
	}
}

// addFailedTests expects the newest tests first. A test's number completes url.
func (a *attention) addFailedTests(tests answer, now time.Time, url string) {
	decided := map[string]bool{} // by kind
	for _, test := range tests.Rows {
		kind, verdict := test["kind"], test["verdict"]
		started, _ := parseTime(test["started_at"])
		if verdict == "fail" && !decided[kind] && now.Sub(started) < failedTestWindow {
			a.add(verdict, url+test["rehearsal"], "Test %s (%s) failed on instance %s.",
				test["rehearsal"], kind, test["instance"])
		}
		decided[kind] = decided[kind] || verdict == "pass" || verdict == "fail"
	}
}
