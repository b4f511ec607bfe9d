package catalog

// operationRelations describe policies, successors and the agent itself.
var operationRelations = []Relation{
	{
		Name:    "policies",
		Comment: "Actions that the agent runs automatically, within limits approved by both accounts",
		Columns: []Column{
			{"name", "text", ""},
			{"source", "text", ""},
			{"agent", "text", ""},
			{"state", "text", "watching; warned (the early estimate is within the condition's window); fired; " +
				"waiting (for its pause or a freeze to end, or for approvals); paused; no data; failed; ended"},
			{"condition", "text", "NULL for a schedule"},
			{"schedule", "text", ""},
			{"time_zone", "text", ""},
			{"action", "text", "The statement that the policy runs"},
			{"value", "text", "Result of the last check of the condition"},
			{"early", "timestamptz", "Early estimate, with a 10% chance that the condition is met sooner"},
			{"median", "timestamptz", "When the condition is expected to be met; the policy acts once this is within " +
				"the condition's window"},
			{"holds", "integer", "Number of consecutive checks that met the condition; the policy acts on the third"},
			{"checked_at", "timestamptz", ""},
			{"next_at", "timestamptz", ""},
			{"runs", "bigint", "Number of approved runs used"},
			{"ends_at", "timestamptz", "When the approval expires"},
			{"request_id", "bigint", "The request that created or last altered the policy"},
			{"message", "text", "Why the policy is not acting; failure reasons are visible only to account members"},
		},
	},
	{
		Name:    "policy_runs",
		Comment: "Each time that a policy ran or was due to run",
		Columns: []Column{
			{"run", "bigint", ""},
			{"policy", "text", ""},
			{"at", "timestamptz", ""},
			{"cause", "text", "condition, schedule, or missed (a single catch-up for runs that could not start on " +
				"time)"},
			{"outcome", "text", "running; done; requested (waiting for both accounts); skipped (an earlier run had " +
				"not ended, or another policy did the same); failed"},
			{"request_id", "bigint", "The request that the run made"},
			{"ended_at", "timestamptz", ""},
			{"statement", "text", ""},
			{"detail", "text", "Visible only to account members, because it can contain row values"},
		},
	},
	{
		Name:    "notices",
		Comment: "Notices from policies, successors and capture, one row per receiver",
		Columns: []Column{
			{"notice", "bigint", ""},
			{"at", "timestamptz", ""},
			{"topic", "text", "policy, successor, capture or finding"},
			{"object", "text", "Name of the object that the notice is about"},
			{"subject", "text", ""},
			{"statement", "text", "The statement to run in response"},
			{"receiver", "text", "webhook, command or mail; listen if none is configured"},
			{"state", "text", "sent; waiting (being retried); dead (given up after a day)"},
			{"tries", "integer", ""},
			{"error", "text", "Error of the last attempt; visible only to account members"},
		},
	},
	{
		Name:    "successors",
		Comment: "Standbys that can take over from the primary, with the current status of each readiness check",
		Columns: []Column{
			{"name", "text", ""},
			{"state", "text", "building, streaming (not yet checked), ready, not ready, switching, primary, or " +
				"unknown (its agent does not answer)"},
			{"item", "text", ""},
			{"ok", "boolean", ""},
			{"found", "text", ""},
			{"needed", "text", ""},
			{"checked_at", "timestamptz", ""},
		},
	},
	{
		Name:    "metrics",
		Comment: "The metrics that this agent exports to Prometheus; histograms appear as count and sum",
		Columns: []Column{
			{"metric", "text", ""},
			{"labels", "jsonb", ""},
			{"value", "double precision", ""},
		},
	},
	{
		Name:    "settings",
		Comment: "The agent's settings and the source of each value",
		Columns: []Column{
			{"name", "text", ""},
			{"value", "text", ""},
			{"source", "text", ""},
		},
	},
}
