package metrics

import (
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/shadow/ingest"
)

// The states of foreshadow.capture_status, and the phases of a table copy.
var (
	captureStates = []string{"starting", "copying", "streaming", "paused", "retrying", "stopped"}
	copyPhases    = []string{"waiting", "copying", "done", "failed"}
)

func captured(value func(ingest.Status) float64) func(*database.Database, emitFunc) {
	return func(d *database.Database, to emitFunc) { to(value(d.Ingest.Status())) }
}

func (o Options) captureMetrics() []metric {
	return []metric{
		databaseMetric("foreshadow_capture_streaming_bool", "1 while changes are received.",
			captured(func(s ingest.Status) float64 { return boolValue(s.State == "streaming") })),
		databaseMetric("foreshadow_capture_state", "1 for the current capture state, 0 for the others.",
			func(d *database.Database, to emitFunc) { to.state(d.Ingest.Status().State, captureStates) }, "state"),
		databaseMetric("foreshadow_capture_lag_seconds", "Time from the commit of the last change on the primary until "+
			"it was stored.", captured(func(s ingest.Status) float64 { return s.LagMs / 1000 })),
		databaseMetric("foreshadow_capture_lag_bytes", "WAL written by the primary but not confirmed by the agent, "+
			"as last measured.", captured(func(s ingest.Status) float64 { return float64(s.Behind) })),
		databaseMetric("foreshadow_capture_reached_timestamp_seconds", "The agent has all transactions that the primary committed "+
			"up to this time.", func(d *database.Database, to emitFunc) { to.at(d.Ingest.Status().Reached) }),
		databaseMetric("foreshadow_capture_changes_total", "Changes stored since capture began.",
			captured(func(s ingest.Status) float64 { return float64(s.Changes) })),
		databaseMetric("foreshadow_capture_transactions_total", "Transactions stored since capture began.",
			captured(func(s ingest.Status) float64 { return float64(s.Transactions) })),
		databaseMetric("foreshadow_capture_retained_bytes", "WAL that the primary retains for capture.",
			captured(func(s ingest.Status) float64 { return float64(s.Retained) })),
		agentMetric("foreshadow_capture_retained_limit_bytes", "Maximum WAL that the primary may retain for a "+
			"database (source.wal-budget).", func(to emitFunc) { to.size(o.Settings.Source.WALBudget) }),
		databaseMetric("foreshadow_capture_retained_warning_bool", "1 while the primary retains more than half of the WAL "+
			"allowed for capture.", captured(func(s ingest.Status) float64 { return boolValue(s.Warning != "") })),
		databaseMetric("foreshadow_capture_copies", "Table copies since the agent started, by phase.",
			func(d *database.Database, to emitFunc) { to.counts(copies(d), copyPhases) }, "phase"),
		databaseMetric("foreshadow_capture_gaps", "Ranges of WAL that could not be captured.",
			func(d *database.Database, to emitFunc) { to(float64(d.Shadow.Figures().Count)) }),
		databaseMetric("foreshadow_capture_last_gap_timestamp_seconds", "When the most recent gap in the captured "+
			"WAL was detected.",
			func(d *database.Database, to emitFunc) { to.at(d.Shadow.Figures().Last) }),
		databaseMetric("foreshadow_capture_last_loss_timestamp_seconds", "When the agent last detected that the primary lost "+
			"captured commits in a failover or restore.",
			func(d *database.Database, to emitFunc) { to.at(d.Shadow.Figures().LastLoss()) }),
	}
}

func copies(d *database.Database) map[string]int {
	phases := map[string]int{}
	for _, o := range d.Ingest.Operations() {
		if o.Object != ingest.AllTables {
			phases[o.Phase]++
		}
	}
	return phases
}

// storeMetrics cover storage and verification.
func (o Options) storeMetrics() []metric {
	return []metric{
		databaseMetric("foreshadow_shadow_size_bytes", "Disk usage of the shadow's database file and segments.",
			func(d *database.Database, to emitFunc) {
				f := d.Shadow.Figures()
				to(float64(f.File), "file")
				to(float64(f.Segments), "segments")
			}, "part"),
		databaseMetric("foreshadow_shadow_free_bytes", "Free space on the shadow's disk.",
			func(d *database.Database, to emitFunc) { to(float64(d.Shadow.Figures().Free)) }),
		databaseMetric("foreshadow_offsite_sealed_timestamp_seconds", "When the history in object storage was sealed.",
			func(d *database.Database, to emitFunc) { to.at(d.OffsiteStatus().At) }),
		databaseMetric("foreshadow_offsite_failing_bool", "1 while the history cannot be copied to the object storage.",
			func(d *database.Database, to emitFunc) { to(boolValue(d.OffsiteStatus().Problem != nil)) }),
		agentMetric("foreshadow_shadow_free_limit_bytes", "Free space below which capture pauses (shadow.min-free).",
			func(to emitFunc) { to.size(o.Settings.Shadow.MinFree) }),
		agentMetric("foreshadow_shadow_memory_limit_bytes", "Memory limit of the embedded database (shadow.memory).",
			func(to emitFunc) { to.size(o.Settings.Shadow.Memory) }),
		databaseMetric("foreshadow_verify_last_seconds", "How long the last comparison of all tables with the primary took.",
			func(d *database.Database, to emitFunc) { to(d.Verifier.Status().Took.Seconds()) }),
		databaseMetric("foreshadow_verify_age_seconds", "Time since the last comparison of all tables with the primary; "+
			"-1 before the first.", func(d *database.Database, to emitFunc) { to(age(d.Verifier.Status().At)) }),
		databaseMetric("foreshadow_verify_differing_rows", "Rows of the shadow that differed from the primary in the last "+
			"comparison of each table.",
			func(d *database.Database, to emitFunc) { to(float64(d.Verifier.Status().Differing)) }),
		agentMetric("foreshadow_mirror_checked_timestamp_seconds", "When the private PostgreSQL was last seen to have the "+
			"primary's schema.", func(to emitFunc) { to.at(o.Mirror.Checked()) }),
		databaseMetric("foreshadow_mirror_warnings", "Schema objects that could not be copied to the private PostgreSQL.",
			func(d *database.Database, to emitFunc) { to(float64(len(o.Mirror.Warnings(d.Name)))) }),
	}
}

// age returns the seconds since at, or -1 for the zero time.
func age(at time.Time) float64 {
	if at.IsZero() {
		return -1
	}
	return time.Since(at).Seconds()
}
