package catalog

// governanceRelations describe requests, accounts and the cluster.
var governanceRelations = []Relation{
	{
		Name:    "requests",
		Comment: "Recent requests; a governed one needs an approval from each account. SHOW REQUEST finds older ones",
		Columns: []Column{
			bigint("request_id"),
			text("state"),
			text("kind"),
			text("target"),
			text("statement"),
			text("proposer"),
			timestamptz("proposed_at"),
			timestamptz("expires_at"),
			text("hash"),
			jsonb("plan"),
			text("missing"),
			bigint("fence"),
			text("message"),
			text("summary").comment("The plan in readable form; NULL if the plan is hidden"),
		},
	},
	{
		Name:    "approvals",
		Comment: "Approvals, with the hash that each one covers",
		Columns: []Column{
			bigint("request_id"),
			text("account"),
			text("member"),
			text("hash"),
			timestamptz("approved_at"),
			boolean("revoked"),
			text("key").comment("Fingerprint of the signing key; NULL for an unsigned approval"),
			text("signed").comment("The signed text, without its final line feed"),
			text("signature").comment("The signature, in the format that ssh-keygen -Y verify reads"),
		},
	},
	{
		Name: "accounts",
		Columns: []Column{
			text("account"),
			bigint("epoch"),
			bigint("members"),
			boolean("signatures").comment("Whether approvals must be signed"),
		},
	},
	{
		Name:    "keys",
		Comment: "Public keys with which members sign approvals; dropped keys are kept to verify their signatures",
		Columns: []Column{
			text("account"),
			text("member"),
			text("person"),
			text("fingerprint"),
			text("public_key"),
			bigint("request_id").comment("The request that registered the key"),
			boolean("dropped"),
		},
	},
	{
		Name: "members",
		Columns: []Column{
			text("account"),
			text("member"),
			text("person"),
		},
	},
	{
		Name:    "audit_log",
		Comment: "Recent governance events; each entry's hash covers the previous entry. EXPORT AUDIT includes older ones",
		Columns: []Column{
			bigint("seq"),
			timestamptz("at"),
			text("actor"),
			text("action"),
			bigint("request_id"),
			text("detail"),
			text("prev_hash"),
			text("hash"),
		},
	},
	{
		Name: "cluster_members",
		Columns: []Column{
			text("agent"),
			text("address"),
			boolean("voter"),
			boolean("leader"),
			boolean("self"),
			bigint("applied_index"),
			text("standing").comment("voting, nonvoting (only with over five agents), joining (not connected or " +
				"still copying) or leaving"),
			bigint("version").comment("The governance protocol version that the agent supports"),
		},
	},
	{
		Name: "fleet",
		Comment: "One row for each agent of the cluster and each of its databases, from the agents' latest reports; " +
			"visible only to account members",
		Columns: []Column{
			text("agent"),
			text("source").comment("NULL if no database of the agent is known"),
			text("state").comment("The state of capture, or observing if the agent leaves it to the owner"),
			bigint("lag_seconds").comment("How far capture was behind the primary, rounded down to 10 seconds, or to " +
				"minutes above a minute"),
			bigint("days_left").comment("Days until the earliest early date of a finding; 0 for a critical finding " +
				"without a date"),
			text("severity").comment("With kind and object, the worst finding"),
			text("kind"),
			text("object"),
			boolean("complete").comment("Whether all checks for findings succeeded, and fleet_findings lists all " +
				"their results"),
			text("version"),
			boolean("reporting").comment("Whether the agent has reported in the last 30 seconds"),
			timestamptz("reported_at"),
			text("connection"),
			text("role").comment("The role of the server beside the agent: primary, standby or unreachable; NULL if " +
				"it is not observed"),
			text("owner").comment("The agent that captures the source for the agent's group (source.group); NULL " +
				"without one"),
		},
	},
	{
		Name:    "fleet_findings",
		Comment: "The findings of all agents, without their texts; visible only to account members",
		Columns: []Column{
			text("agent"),
			text("source"),
			text("severity"),
			text("kind"),
			text("object"),
			bigint("days_left"),
			timestamptz("p10"),
			timestamptz("p50"),
			timestamptz("checked_at"),
			timestamptz("reported_at"),
		},
	},
	{
		Name:    "fleet_instances",
		Comment: "The predictive instances of all agents; visible only to account members",
		Columns: []Column{
			text("agent"),
			text("source"),
			text("name"),
			text("state"),
			text("fidelity"),
			timestamptz("horizon"),
			bigint("size_bytes"),
			timestamptz("expires_at"),
			timestamptz("reported_at"),
			text("connection"),
		},
	},
}
