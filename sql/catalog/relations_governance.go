package catalog

// governanceRelations describe requests, accounts and the cluster.
var governanceRelations = []Relation{
	{
		Name:    "requests",
		Comment: "Every request; a governed one needs an approval from each account",
		Columns: []Column{
			{"request_id", "bigint", ""},
			{"state", "text", ""},
			{"kind", "text", ""},
			{"target", "text", ""},
			{"statement", "text", ""},
			{"proposer", "text", ""},
			{"proposed_at", "timestamptz", ""},
			{"expires_at", "timestamptz", ""},
			{"hash", "text", ""},
			{"plan", "jsonb", ""},
			{"missing", "text", ""},
			{"fence", "bigint", ""},
			{"message", "text", ""},
			{"summary", "text", "The plan in readable form; NULL if the plan is hidden"},
		},
	},
	{
		Name:    "approvals",
		Comment: "Approvals, with the hash that each one covers",
		Columns: []Column{
			{"request_id", "bigint", ""},
			{"account", "text", ""},
			{"member", "text", ""},
			{"hash", "text", ""},
			{"approved_at", "timestamptz", ""},
			{"revoked", "boolean", ""},
			{"key", "text", "Fingerprint of the signing key; NULL for an unsigned approval"},
			{"signed", "text", "The signed text, without its final line feed"},
			{"signature", "text", "The signature, in the format that ssh-keygen -Y verify reads"},
		},
	},
	{
		Name: "accounts",
		Columns: []Column{
			{"account", "text", ""},
			{"epoch", "bigint", ""},
			{"members", "bigint", ""},
			{"signatures", "boolean", "Whether approvals must be signed"},
		},
	},
	{
		Name:    "keys",
		Comment: "Public keys with which members sign approvals; dropped keys are kept to verify their signatures",
		Columns: []Column{
			{"account", "text", ""},
			{"member", "text", ""},
			{"person", "text", ""},
			{"fingerprint", "text", ""},
			{"public_key", "text", ""},
			{"request_id", "bigint", "The request that registered the key"},
			{"dropped", "boolean", ""},
		},
	},
	{
		Name: "members",
		Columns: []Column{
			{"account", "text", ""},
			{"member", "text", ""},
			{"person", "text", ""},
		},
	},
	{
		Name:    "audit_log",
		Comment: "Every governance event; each entry's hash covers the previous entry",
		Columns: []Column{
			{"seq", "bigint", ""},
			{"at", "timestamptz", ""},
			{"actor", "text", ""},
			{"action", "text", ""},
			{"request_id", "bigint", ""},
			{"detail", "text", ""},
			{"prev_hash", "text", ""},
			{"hash", "text", ""},
		},
	},
	{
		Name: "cluster_members",
		Columns: []Column{
			{"agent", "text", ""},
			{"address", "text", ""},
			{"voter", "boolean", ""},
			{"leader", "boolean", ""},
			{"self", "boolean", ""},
			{"applied_index", "bigint", ""},
			{"standing", "text", "voting, nonvoting (only with over five agents), joining (not connected or still " +
				"copying) or leaving"},
			{"version", "bigint", "The governance protocol version that the agent supports"},
		},
	},
	{
		Name: "fleet",
		Comment: "One row for each agent of the cluster and each of its databases, from the agents' latest reports; " +
			"visible only to account members",
		Columns: []Column{
			{"agent", "text", ""},
			{"source", "text", "NULL if no database of the agent is known"},
			{"state", "text", "The state of capture, or observing if the agent leaves it to the owner"},
			{"lag_seconds", "bigint", "How far capture was behind the primary, rounded down to 10 seconds, or to " +
				"minutes above a minute"},
			{"days_left", "bigint", "Days until the earliest early date of a finding; 0 for a critical finding " +
				"without a date"},
			{"severity", "text", "With kind and object, the worst finding"},
			{"kind", "text", ""},
			{"object", "text", ""},
			{"complete", "boolean", "Whether all checks for findings succeeded, and fleet_findings lists all their " +
				"results"},
			{"version", "text", ""},
			{"reporting", "boolean", "Whether the agent has reported in the last 30 seconds"},
			{"reported_at", "timestamptz", ""},
			{"connection", "text", ""},
			{"role", "text", "The role of the server beside the agent: primary, standby or unreachable; NULL if it " +
				"is not observed"},
			{"owner", "text", "The agent that captures the source for the agent's group (source.group); NULL without " +
				"one"},
		},
	},
	{
		Name:    "fleet_findings",
		Comment: "The findings of all agents, without their texts; visible only to account members",
		Columns: []Column{
			{"agent", "text", ""},
			{"source", "text", ""},
			{"severity", "text", ""},
			{"kind", "text", ""},
			{"object", "text", ""},
			{"days_left", "bigint", ""},
			{"p10", "timestamptz", ""},
			{"p50", "timestamptz", ""},
			{"checked_at", "timestamptz", ""},
			{"reported_at", "timestamptz", ""},
		},
	},
	{
		Name:    "fleet_instances",
		Comment: "The predictive instances of all agents; visible only to account members",
		Columns: []Column{
			{"agent", "text", ""},
			{"source", "text", ""},
			{"name", "text", ""},
			{"state", "text", ""},
			{"fidelity", "text", ""},
			{"horizon", "timestamptz", ""},
			{"size_bytes", "bigint", ""},
			{"expires_at", "timestamptz", ""},
			{"reported_at", "timestamptz", ""},
			{"connection", "text", ""},
		},
	},
}
