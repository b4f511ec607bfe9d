package policy

import (
	"fmt"
	"strings"
	"time"

	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy/condition"
	"foreshadow/sql/parse"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

func (r *Runner) sendNotice(name, what, why, statement string) {
	r.o.Notify(notice.Notice{Topic: "policy", Object: name, Subject: fmt.Sprintf("policy %s %s", name, what), Text: why,
		Statement: statement, At: time.Now()})
}

// notify runs a NOTIFY policy. Every run sends a notice, regardless of earlier ones.
func (r *Runner) notify(k activePolicy, run Run, text string) {
	why, what := "its schedule, "+k.def.Every, "is due"
	if k.def.When != nil {
		r.mu.Lock()
		why, what = describe(k.finding), "came true: "+k.def.When.String()
		r.mu.Unlock()
	}
	if text != "" {
		what = "says: " + text
	}
	r.o.Notify(notice.Notice{Topic: "policy", Object: k.def.Name, Subject: "policy " + k.def.Name + " " + what, Text: why,
		Statement: run.show(), At: time.Now(), Standalone: true})
	r.end(run.ID, Done, text)
}

func notifies(do string) bool {
	st, _, err := parse.Action(do)
	return err == nil && st == nil
}

func describe(f condition.Finding) string {
	when := "It is not in sight."
	if !f.Median.IsZero() {
		when = "It is expected on " + formatTime(f.Median) + "."
	}
	if !f.Early.IsZero() {
		when += " There is a 10% chance that it comes before " + formatTime(f.Early) + "."
	}
	return strings.TrimSpace(strings.TrimSpace(f.Object+" "+f.Value) + ". " + when)
}

func reason(err error) string {
	e := sqlerr.From(err)
	return strings.TrimSpace(e.Message + ". " + e.Hint)
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

// show returns a query for the policy.
func (k activePolicy) show() string {
	return "SELECT * FROM foreshadow.policies WHERE name = " + quote.Literal(k.def.Name)
}

// renew returns the statement that extends a policy to the maximum lifetime.
func (k activePolicy) renew() string {
	return "ALTER PREDICTIVE POLICY " + quote.IdentIfNeeded(k.def.Name) + " SET (ends = '90 days')"
}

// show returns a query for the run.
func (run Run) show() string {
	return fmt.Sprintf("SELECT * FROM foreshadow.policy_runs WHERE run = %d", run.ID)
}

// withColon prefixes nonempty text with ": ".
func withColon(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// span formats a duration exactly, as an interval.
func span(d time.Duration) string {
	n, unit := d/time.Second, "second"
	for _, u := range []struct {
		name string
		d    time.Duration
	}{{"minute", time.Minute}, {"hour", time.Hour}, {"day", day}} {
		if d%u.d == 0 {
			n, unit = d/u.d, u.name
		}
	}
	if n != 1 {
		unit += "s"
	}
	return fmt.Sprintf("%d %s", n, unit)
}
