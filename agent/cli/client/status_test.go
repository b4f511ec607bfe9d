package client

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// A test in package cli copies the expected screen into the manual.
func TestStatusScreenShowsEverySection(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 9, 30, 0, 0, time.UTC)
	in := func(d time.Duration) *time.Time { at := now.Add(d); return &at }
	text := func(s string) *string { return &s }
	const day = 24 * time.Hour
	r := &agentStatus{Agent: "127.0.0.1:6543",
		Databases: []databaseStatus{{Name: "shop", State: "streaming", Retained: 30 << 20},
			{Name: "crm", State: "retrying", Message: text("connection\nrefused"), Retained: 9 << 30}},
		Limits: []limitStatus{{"integer_key", "public.orders.id", in(10 * day), in(40 * day)}, {"disk", "host", in(100 * day), nil}},
		Findings: []findingStatus{
			{"critical", limitStatus{"integer_key", "public.orders.id", in(10 * day), in(40 * day)},
				"Key public.orders.id has used 97% of its range and runs out around 2027-01-10."},
			{"warning", limitStatus{"disk", "host", in(100 * day), nil}, ""},
			{"info", limitStatus{Kind: "duplicate_index", Object: "public.orders_id_idx"}, ""}},
		Requests: []requestStatus{{7, "CREATE_INSTANCE", "CREATE PREDICTIVE INSTANCE next_quarter AT HORIZON '90 days'", now,
			text("ops")}},
		Instances: []instanceStatus{{"next_month", "ready", 5 << 30, in(3 * day)}},
		Agents:    []memberStatus{{"agent-1", "127.0.0.1:6545", "voting", true}},
		coverage:  []limitCoverage{{"shop", 2}},
	}
	seconds := func(at time.Time) float64 { return float64(at.Unix()) }
	r.measure(metricSet{
		{"foreshadow_build_info", `{"version": "VERSION"}`, 1},
		{"foreshadow_capture_reached_timestamp_seconds", `{"database": "shop"}`, seconds(now.Add(-2 * time.Second))},
		{"foreshadow_capture_retained_limit_bytes", `{}`, 16 << 30},
		{"foreshadow_capture_retained_warning_bool", `{"database": "shop"}`, 0},
		{"foreshadow_capture_retained_warning_bool", `{"database": "crm"}`, 1},
		{"foreshadow_capture_copies", `{"database": "shop", "phase": "done"}`, 13},
		{"foreshadow_capture_copies", `{"database": "shop", "phase": "copying"}`, 1},
		{"foreshadow_shadow_size_bytes", `{"database": "shop", "part": "file"}`, 3 << 30},
		{"foreshadow_shadow_size_bytes", `{"database": "shop", "part": "segments"}`, 1 << 30},
		{"foreshadow_capture_state", `{"database": "shop", "state": "streaming"}`, 1},
		{"foreshadow_capture_state", `{"database": "crm", "state": "retrying"}`, 1},
		{"foreshadow_shadow_free_bytes", `{"database": "shop"}`, 50 << 30},
		{"foreshadow_shadow_free_bytes", `{"database": "crm"}`, 50 << 30},
		{"foreshadow_shadow_free_limit_bytes", `{}`, 1 << 30},
		{"foreshadow_cluster_leader_known_bool", `{}`, 1},
		{"foreshadow_cluster_certificate_left_seconds", `{}`, 100 * day.Seconds()},
		{"foreshadow_cluster_certificate_expiry_timestamp_seconds", `{"certificate": "clients"}`, seconds(now.Add(100 * day))},
		{"foreshadow_predict_last_run_timestamp_seconds", `{"database": "shop"}`, seconds(now)},
		{"foreshadow_predict_last_run_timestamp_seconds", `{"database": "crm"}`, seconds(now)},
		{"foreshadow_predict_limit_timestamp_seconds", `{"database": "shop", "kind": "integer_key", "date": "early"}`, seconds(*in(10 * day))},
		{"foreshadow_pgwire_connections", `{}`, 3},
	}, now)
	var out strings.Builder
	r.print(&out, false)
	datadriven.RunTest(t, "testdata/status.test", func(*testing.T, *datadriven.TestData) string { return out.String() })
}

func TestAllIsWellRequiresCompleteChecksWithoutFindings(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 9, 30, 0, 0, time.UTC)
	ago := func(d time.Duration) float64 { return float64(now.Add(-d).Unix()) }
	const lastRun, lastLoss = "foreshadow_predict_last_run_timestamp_seconds", "foreshadow_capture_last_loss_timestamp_seconds"
	run := measurement{lastRun, "{}", ago(time.Minute)}
	for _, c := range []struct {
		want    string
		status  agentStatus
		metrics metricSet
	}{
		{"All is well.", agentStatus{}, metricSet{run, {lastLoss, "{}", ago(25 * time.Hour)}}},
		{"! shop: the primary lost captured commits", agentStatus{}, metricSet{run, {lastLoss, "{}", ago(time.Hour)}}},
		{"! shop: the history has a gap: the slot is gone", agentStatus{gaps: []gapStatus{{"shop", "the slot is gone"}}}, metricSet{run}},
		{"! shop: the forecasts are not being renewed", agentStatus{}, metricSet{run, {"foreshadow_predict_failing_bool", "{}", 1}}},
		{"! shop: the forecasts are not being renewed", agentStatus{}, metricSet{{lastRun, "{}", ago(3 * time.Hour)}}},
		{"! shop: a limit of kind integer_key, not listed here", agentStatus{}, metricSet{run,
			{"foreshadow_predict_limit_timestamp_seconds", `{"kind": "integer_key", "date": "early"}`, ago(-time.Hour)}}},
		{"! the agent's disk is full", agentStatus{}, metricSet{run, {"foreshadow_shadow_free_bytes", "{}", 0}}},
		{" 1 client connected", agentStatus{}, metricSet{{"foreshadow_pgwire_connections", "{}", 1}}},
		{"! It runs out.", agentStatus{Findings: []findingStatus{{Severity: "critical", Finding: "It runs out."}}}, metricSet{run}},
		{"Nothing is urgent", agentStatus{Findings: []findingStatus{{Severity: "warning"}}}, metricSet{run}},
		{"? shop: limits have not been forecast", agentStatus{}, nil},
		{"? shop: too little history to date 3", agentStatus{coverage: []limitCoverage{{"shop", 3}}}, metricSet{run}},
		{"? not reading locks: permission denied; next attempt in ", agentStatus{}, metricSet{run,
			{"foreshadow_database_retry_timestamp_seconds", `{"task": "reading locks", "reason": "permission denied"}`, 0}}},
		{"? limits are omitted", agentStatus{Unchecked: []string{"limits are omitted"}}, metricSet{run}},
	} {
		c.status.Databases = []databaseStatus{{Name: "shop", State: "streaming"}}
		c.status.measure(append(c.metrics, metricSet{{"foreshadow_capture_state", "{}", 1}, {"foreshadow_cluster_leader_known_bool", "{}", 1},
			{"foreshadow_cluster_certificate_left_seconds", "{}", 1e9}}...), now)
		var out strings.Builder
		c.status.print(&out, false)
		if got := out.String(); !strings.Contains(got, c.want) || strings.Contains(got, "All is well") != (c.want == "All is well.") {
			t.Errorf("want %q in:\n%s", c.want, got)
		}
	}
}
