package catalog

// shadowRelations describe capture and the history of changes.
var shadowRelations = []Relation{
	{
		Name: "change_log",
		Comment: "Every committed change since capture began, in commit order. Logical messages (transaction_type " +
			"message or ddl) are shown only to logins that may read every table",
		Columns: []Column{
			{"commit_time", "timestamptz", "Commit time by the primary's clock; NULL, like xid, for a message " +
				"outside a transaction"},
			{"lsn", "pg_lsn", "Position of the commit: its LSN on the primary, plus an offset after a failover or " +
				"restore has rewound the primary's WAL"},
			{"seq", "bigint", ""},
			{"xid", "bigint", ""},
			{"relation", "text", ""},
			{"transaction_type", "text", ""},
			{"primary_key", "jsonb", "The replica identity columns; under REPLICA IDENTITY FULL the primary key, or " +
				"NULL if there is none"},
			{"before", "jsonb", "The old row as sent by the primary: all columns under REPLICA IDENTITY FULL, " +
				"otherwise the key if it changed"},
			{"after", "jsonb", ""},
			{"unknown_columns", "text", "Comma-separated columns whose TOAST value was not sent and is unknown; NULL " +
				"if all are known"},
			{"schema_version", "integer", ""},
			{"forecast_run", "bigint", ""},
			{"surprise", "double precision", "Deviation of the change's time bucket from its forecast, in standard " +
				"deviations; for the current bucket only an excess counts"},
			{"primary_lsn", "pg_lsn", "LSN of the commit on the primary that wrote it"},
		},
	},
	{
		Name:    "change_profile",
		Comment: "Changes per table and minute, with the forecast that applied at the time",
		Columns: []Column{
			{"relation", "text", ""},
			{"bucket", "timestamptz", ""},
			{"inserts", "bigint", ""},
			{"updates", "bigint", ""},
			{"deletes", "bigint", ""},
			{"bytes", "bigint", ""},
			{"forecast_run", "bigint", ""},
			{"expected", "double precision", ""},
			{"lo", "double precision", ""},
			{"hi", "double precision", ""},
			{"surprise", "double precision", ""},
		},
	},
	{
		Name: "capture_status",
		Comment: "Progress of capture, one row per source. WAL is confirmed to the primary only once its changes are " +
			"sealed in a segment file; retained_bytes is the WAL that the primary keeps for the agent",
		Columns: []Column{
			{"source", "text", ""},
			{"state", "text", ""},
			{"slot", "text", ""},
			{"received_lsn", "pg_lsn", ""},
			{"confirmed_lsn", "pg_lsn", ""},
			{"sealed_lsn", "pg_lsn", ""},
			{"sealed_at", "timestamptz", ""},
			{"last_commit_time", "timestamptz", ""},
			{"lag_ms", "double precision", ""},
			{"changes", "bigint", ""},
			{"transactions", "bigint", ""},
			{"retained_bytes", "bigint", ""},
			{"message", "text", ""},
			{"verified_at", "timestamptz", "When all tables were last compared with the primary since the agent " +
				"started; message names the tables that differ"},
			{"verified_lsn", "pg_lsn", "The primary's LSN at the start of that comparison"},
			{"stored_lsn", "pg_lsn", "LSN up to which the history has been copied to object storage"},
			{"stored_at", "timestamptz", "When the segment with stored_lsn was sealed"},
		},
	},
	{
		Name: "capture_gaps",
		Comment: "Ranges of WAL that could not be captured, with the reason. If relation is set, its rows are " +
			"unknown in that range",
		Columns: []Column{
			{"source", "text", ""},
			{"relation", "text", ""},
			{"from_lsn", "pg_lsn", "Start of the gap, exclusive. If relation is NULL, the commits in change_log " +
				"between from_lsn and to_lsn are those that the primary lost"},
			{"to_lsn", "pg_lsn", ""},
			{"noticed_at", "timestamptz", ""},
			{"reason", "text", ""},
		},
	},
	{
		Name:    "recent_transactions",
		Comment: "The transactions of the last 24 hours, with their changes of the tables that you may read",
		Columns: []Column{
			{"commit_time", "timestamptz", ""},
			{"xid", "bigint", ""},
			{"lsn", "pg_lsn", ""},
			{"changes", "bigint", "Rows changed; a truncated table counts as one"},
			{"inserts", "bigint", ""},
			{"updates", "bigint", ""},
			{"deletes", "bigint", ""},
			{"truncates", "bigint", ""},
			{"relations", "text", ""},
			{"surprise", "double precision", "The transaction's share of a table's excess over its forecast for that " +
				"minute, in standard deviations; NULL without a forecast"},
			{"undo", "text", "The query that returns the script to reverse it"},
		},
	},
	{
		Name:    "lost_transactions",
		Comment: "The captured transactions that the primary lost in a failover or restore",
		Columns: []Column{
			{"commit_time", "timestamptz", ""},
			{"xid", "bigint", ""},
			{"lsn", "pg_lsn", "Position of the commit in change_log"},
			{"primary_lsn", "pg_lsn", "LSN of the commit on the former primary"},
			{"changes", "bigint", ""},
			{"relations", "text", ""},
			{"noticed_at", "timestamptz", "When the agent detected the loss"},
			{"certain", "boolean", "False after a restore without a new timeline: the primary may then still have " +
				"the transaction"},
		},
	},
	{
		Name:    "tables",
		Comment: "The captured tables",
		Columns: []Column{
			{"relation", "text", ""},
			{"oid", "oid", ""},
			{"schema_version", "integer", ""},
			{"replica_identity", "text", ""},
			{"rows", "bigint", ""},
			{"versions", "bigint", ""},
			{"folded_lsn", "pg_lsn", "LSN up to which changes are merged into the table"},
			{"note", "text", ""},
		},
	},
	{
		Name:    "history_sizes",
		Comment: "The size of each table's local history, without its current rows",
		Columns: []Column{
			{"relation", "text", ""},
			{"oid", "oid", ""},
			{"bytes", "bigint", "The sum of change_bytes and version_bytes, before compression"},
			{"changes", "bigint", ""},
			{"change_bytes", "bigint", ""},
			{"versions", "bigint", ""},
			{"version_bytes", "bigint", ""},
			{"oldest_change", "timestamptz", ""},
		},
	},
}
