package client

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestStatusShortensLongLists(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 9, 30, 0, 0, time.UTC)
	r := &agentStatus{At: now, Databases: []databaseStatus{{Name: "shop", State: "streaming", Reached: new(now.Add(-time.Minute))}},
		Findings:     slices.Repeat([]findingStatus{{"info", limitStatus{Kind: "disk", Object: "host"}, ""}}, 7),
		Requests:     slices.Repeat([]requestStatus{{ID: 3, Statement: "FREEZE", Since: now}}, 5),
		Certificates: map[string]time.Time{"clients": now, "authority": now}}
	var out strings.Builder
	r.print(&out, true)
	for text, times := range map[string]int{
		"\x1b[1mDatabases\x1b[0m\n  shop  streaming  1m0s behind  WAL retained 0 bytes  history 0 bytes\n": 1,
		"  info  disk  host  early -  median -\n":                                                          5, "\n  and 2 more\n\n": 1, " more": 1,
		"  3  FREEZE  since 2026-12-01  waits for its agent\n":       5,
		"\n  clients until 2026-12-01, authority until 2026-12-01\n": 1,
	} {
		if strings.Count(out.String(), text) != times {
			t.Errorf("want %q %d times in:\n%s", text, times, &out)
		}
	}
}

func TestFleetStatusMarksProblemsAndMissingReports(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 9, 30, 0, 0, time.UTC)
	var out strings.Builder
	fleetStatus{At: now, Fleet: []map[string]any{
		{"agent": "a", "source": "sh\top", "days_left": int64(0), "attention": true, "complete": true, "reported_at": now.Add(-time.Minute)},
		{"agent": "b", "source": nil, "attention": false, "complete": nil, "reported_at": nil},
		{"agent": "c", "attention": false, "complete": true, "reported_at": now.Add(time.Minute)},
	}}.print(&out, false)
	const want = `   agent  database  days left  worst finding  kind  object  role  capture  lag (s)  version  reported
!  a      sh op     0          -              -     -       -     -        -        -        1m0s ago
?  b      -         -          -              -     -       -     -        -        -        never
   c      -         -          -              -     -       -     -        -        -        0s ago
`
	if out.String() != want {
		t.Errorf("screen:\n%s\nwant:\n%s", &out, want)
	}
}
