package catalog

// operationRelations describe policies, successors and the agent itself.
var operationRelations = []Relation{
	{
		Name:    "policies",
		Comment: "Actions that the agent runs automatically, within limits approved by both accounts",
		Columns: []Column{
			text("name"),
			text("source"),
			text("agent"),
			text("state").comment("watching; warned (the early estimate is within the condition's window); fired; " +
				"waiting (for its pause or a freeze to end, or for approvals); paused; no data; failed; ended"),
			text("condition").comment("NULL for a schedule"),
			text("schedule"),
			text("time_zone"),
			text("action").comment("The statement that the policy runs"),
			text("value").comment("Result of the last check of the condition"),
			timestamptz("early").comment("Early estimate, with a 10% chance that the condition is met sooner"),
			timestamptz("median").comment("When the condition is expected to be met; the policy acts once this is " +
				"within the condition's window"),
			integer("holds").comment("Number of consecutive checks that met the condition; the policy acts on the " +
				"third"),
			timestamptz("checked_at"),
			timestamptz("next_at"),
			bigint("runs").comment("Number of approved runs used"),
			timestamptz("ends_at").comment("When the approval expires"),
			bigint("request_id").comment("The request that created or last altered the policy"),
			text("message").comment("Why the policy is not acting; failure reasons are visible only to account " +
				"members"),
		},
	},
	{
		Name:    "policy_runs",
		Comment: "Each time that a policy ran or was due to run",
		Columns: []Column{
			bigint("run"),
			text("policy"),
			timestamptz("at"),
			text("cause").comment("condition, schedule, or missed (a single catch-up for runs that could not start " +
				"on time)"),
			text("outcome").comment("running; done; requested (waiting for both accounts); skipped (an earlier run " +
				"had not ended, or another policy did the same); failed"),
			bigint("request_id").comment("The request that the run made"),
			timestamptz("ended_at"),
			text("statement"),
			text("detail").comment("Visible only to account members, because it can contain row values"),
		},
	},
	{
		Name:    "notices",
		Comment: "Notices about findings, policies, successors and capture, one row per receiver",
		Columns: []Column{
			bigint("notice"),
			timestamptz("at"),
			text("topic").comment("policy, successor, capture or finding"),
			text("object").comment("Name of the object that the notice is about"),
			text("subject"),
			text("statement").comment("The statement to run in response"),
			text("receiver").comment("webhook, command or mail; listen if none is configured"),
			text("state").comment("sent; waiting (being retried); dead (given up after a day)"),
			integer("tries"),
			text("error").comment("Error of the last attempt; visible only to account members"),
		},
	},
	{
		Name:    "successors",
		Comment: "Standbys that can take over from the primary, with the current status of each readiness check",
		Columns: []Column{
			text("name"),
			text("state").comment("building, streaming (not yet checked), ready, not ready, switching, primary, or " +
				"unknown (its agent does not answer)"),
			text("item"),
			boolean("ok"),
			text("found"),
			text("needed"),
			timestamptz("checked_at"),
		},
	},
	{
		Name:    "metrics",
		Comment: "The metrics that this agent exports to Prometheus; histograms appear as count and sum",
		Columns: []Column{
			text("metric"),
			jsonb("labels"),
			double("value"),
		},
	},
	{
		Name:    "settings",
		Comment: "The agent's settings and the source of each value",
		Columns: []Column{
			text("name"),
			text("value"),
			text("source"),
		},
	},
}
