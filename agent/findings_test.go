package agent

import (
	"testing"
	"time"

	"foreshadow/agent/governance/notice"
	"foreshadow/agent/predict/findings"
)

func TestFindingNoticesAreNotRepeatedTooSoon(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	var sent []notice.Delivery
	for _, c := range []struct {
		day      int
		severity string
		want     int
	}{{0, "info", 0}, {1, "warning", 1}, {2, "warning", 0}, {3, "critical", 1}, {4, "warning", 0}, {40, "critical", 1}} {
		list := findings.List{At: start.AddDate(0, 0, c.day), Findings: []findings.Finding{{Severity: c.severity, Kind: "disk"}}}
		got := findingNotices("shop", list, sent)
		if len(got) != c.want {
			t.Errorf("day %d, %s: notices = %v, want %d", c.day, c.severity, got, c.want)
		}
		for _, n := range got {
			n.At = list.At
			sent = append(sent, notice.Delivery{Notice: n})
		}
	}
}
