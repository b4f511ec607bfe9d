package agent

import (
	"fmt"
	"time"

	"foreshadow/agent/governance/notice"
	"foreshadow/agent/predict/findings"
	"foreshadow/sql/quote"
)

// findingReminder is the time after which a finding that remains is sent again.
const findingReminder = 30 * 24 * time.Hour

// maxFindingNotices limits the notices after one run, so that the first run does not flood the receivers.
const maxFindingNotices = 10

// notifyFindings sends a notice for each warning or critical finding that is new or has changed its severity.
func (a *Agent) notifyFindings(database string, list findings.List) {
	for _, n := range findingNotices(database, list, a.notices.List()) {
		a.notices.Send(n)
	}
}

func findingNotices(database string, list findings.List, before []notice.Delivery) (out []notice.Notice) {
	sent := map[string]bool{}
	for _, d := range before {
		sent[d.Subject] = sent[d.Subject] || d.Topic == "finding" && list.At.Sub(d.At) < findingReminder
	}
	for _, f := range list.Findings {
		subject := fmt.Sprintf("%s finding in database %s: %s %s", f.Severity, database, f.Kind, f.Object)
		if f.Severity != findings.Info && !sent[subject] && len(out) < maxFindingNotices {
			out = append(out, notice.Notice{Topic: "finding", Object: f.Object, Source: database, Subject: subject,
				Text: f.Summary + "\n" + f.Evidence, Standalone: true,
				Statement: fmt.Sprintf("SELECT fix FROM foreshadow.findings WHERE kind = %s AND object = %s",
					quote.Literal(f.Kind), quote.Literal(f.Object))})
		}
	}
	return out
}
