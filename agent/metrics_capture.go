package agent

import (
	"time"

	"foreshadow/agent/shadow/ingest"
)

// captureStates are all that foreshadow.capture_status shows, copyPhases those of a table's first copy.
var (
	captureStates = []string{"starting", "copying", "streaming", "paused", "retrying", "stopped"}
	copyPhases    = []string{"waiting", "copying", "done", "failed"}
)

// captured reads one value of a database's capture.
func captured(value func(ingest.Status) float64) func(*database, give) {
	return func(d *database, to give) { to(value(d.ingest.Status())) }
}

// captureMetrics are those of the way from the primary's log to the shadow.
func (a *Agent) captureMetrics() []metric {
	return []metric{
		ofDatabase("foreshadow_capture_streaming_bool", "1 while changes are received.",
			captured(func(s ingest.Status) float64 { return truth(s.State == "streaming") })),
		ofDatabase("foreshadow_capture_state", "1 for the state that capture is in.",
			func(d *database, to give) { to.state(d.ingest.Status().State, captureStates) }, "state"),
		ofDatabase("foreshadow_capture_lag_seconds", "How long the last change took, from its commit on the primary until "+
			"it was stored.", captured(func(s ingest.Status) float64 { return s.LagMs / 1000 })),
		ofDatabase("foreshadow_capture_lag_bytes", "Log that the primary had written and the agent had not confirmed, when "+
			"that was last seen.", captured(func(s ingest.Status) float64 { return float64(s.Behind) })),
		ofDatabase("foreshadow_capture_reached_timestamp_seconds", "The agent has everything that the primary had committed "+
			"by then.", func(d *database, to give) { to.at(d.ingest.Status().Reached) }),
		ofDatabase("foreshadow_capture_changes_total", "Changes stored since capture began.",
			captured(func(s ingest.Status) float64 { return float64(s.Changes) })),
		ofDatabase("foreshadow_capture_transactions_total", "Transactions stored since capture began.",
			captured(func(s ingest.Status) float64 { return float64(s.Transactions) })),
		ofDatabase("foreshadow_capture_retained_bytes", "Log that the primary keeps for capture.",
			captured(func(s ingest.Status) float64 { return float64(s.Retained) })),
		ofAgent("foreshadow_capture_retained_limit_bytes", "The most log that the primary may keep for a "+
			"database, by source.wal-budget.", func(to give) { to.size(a.settings.Source.WALBudget) }),
		ofDatabase("foreshadow_capture_retained_warning_bool", "1 while the primary keeps more than half of the log "+
			"that it may keep.", captured(func(s ingest.Status) float64 { return truth(s.Warning != "") })),
		ofDatabase("foreshadow_capture_copies", "Tables that were copied, or are to be, since the agent started.",
			func(d *database, to give) { to.counts(copies(d), copyPhases) }, "phase"),
		ofDatabase("foreshadow_capture_gaps", "Stretches of the log that could not be captured.",
			func(d *database, to give) { to(float64(d.shadow.Figures().Count)) }),
		ofDatabase("foreshadow_capture_last_gap_timestamp_seconds", "When it was last noticed that a stretch of "+
			"the log is missing.",
			func(d *database, to give) { to.at(d.shadow.Figures().Last) }),
		ofDatabase("foreshadow_capture_last_loss_timestamp_seconds", "When it was last noticed that the primary lost "+
			"captured commits in a failover or restore.",
			func(d *database, to give) { to.at(d.shadow.Figures().LastLoss()) }),
	}
}

func copies(d *database) map[string]int {
	phases := map[string]int{}
	for _, o := range d.ingest.Operations() {
		if o.Object != ingest.AllTables {
			phases[o.Phase]++
		}
	}
	return phases
}

// storeMetrics are those of what the agent keeps, and of how true it is to the primary.
func (a *Agent) storeMetrics() []metric {
	return []metric{
		ofDatabase("foreshadow_shadow_size_bytes", "What the shadow takes on disk: its database file, and the segments.",
			func(d *database, to give) {
				f := d.shadow.Figures()
				to(float64(f.File), "file")
				to(float64(f.Segments), "segments")
			}, "part"),
		ofDatabase("foreshadow_shadow_free_bytes", "Free space on the shadow's disk.",
			func(d *database, to give) { to(float64(d.shadow.Figures().Free)) }),
		ofDatabase("foreshadow_offsite_sealed_timestamp_seconds", "When the history that is in the object storage was sealed.",
			func(d *database, to give) { to.at(offsiteStatus(d).At) }),
		ofDatabase("foreshadow_offsite_failing_bool", "1 while the history cannot be copied to the object storage.",
			func(d *database, to give) { to(truth(offsiteStatus(d).Problem != nil)) }),
		ofAgent("foreshadow_shadow_free_limit_bytes", "Capture pauses while less is free, by shadow.min-free.",
			func(to give) { to.size(a.settings.Shadow.MinFree) }),
		ofAgent("foreshadow_shadow_memory_limit_bytes", "Memory that the embedded database may use, by shadow.memory.",
			func(to give) { to.size(a.settings.Shadow.Memory) }),
		ofDatabase("foreshadow_verify_last_seconds", "How long the last comparison of all tables with the primary took.",
			func(d *database, to give) { to(d.verifier.Status().Took.Seconds()) }),
		ofDatabase("foreshadow_verify_age_seconds", "Time since the last comparison of all tables with the primary; "+
			"-1 before the first.", func(d *database, to give) { to(age(d.verifier.Status().At)) }),
		ofDatabase("foreshadow_verify_differing_rows", "Rows of the shadow that differ from the primary, by the last "+
			"comparison of each table.",
			func(d *database, to give) { to(float64(d.verifier.Status().Differing)) }),
		ofAgent("foreshadow_mirror_checked_timestamp_seconds", "When the private PostgreSQL was last seen to have the "+
			"primary's schema.", func(to give) { to.at(a.mirror.Checked()) }),
		ofDatabase("foreshadow_mirror_warnings", "Definitions of the primary that the private PostgreSQL could not take over.",
			func(d *database, to give) { to(float64(len(a.mirror.Warnings(d.name)))) }),
	}
}

// age is -1 for what has never been.
func age(at time.Time) float64 {
	if at.IsZero() {
		return -1
	}
	return time.Since(at).Seconds()
}
