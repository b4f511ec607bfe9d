package catalog

// shadowRelations describe capture and the history of changes.
var shadowRelations = []Relation{
	{
		Name: "change_log",
		Comment: "Every committed change since capture began, in commit order. Logical messages (transaction_type " +
			"message or ddl) are shown only to logins that may read every table",
		Columns: []Column{
			timestamptz("commit_time").comment("Commit time by the primary's clock; NULL, like xid, for a message " +
				"outside a transaction"),
			lsn("lsn").comment("Position of the commit: its LSN on the primary, plus an offset after a failover or " +
				"restore has rewound the primary's WAL"),
			bigint("seq"),
			bigint("xid"),
			text("relation"),
			text("transaction_type"),
			jsonb("primary_key").comment("The replica identity columns; under REPLICA IDENTITY FULL the primary key, " +
				"or NULL if there is none"),
			jsonb("before").comment("The old row as sent by the primary: all columns under REPLICA IDENTITY FULL, " +
				"otherwise the key if it changed"),
			jsonb("after"),
			text("unknown_columns").comment("Comma-separated columns whose TOAST value was not sent and is unknown; " +
				"NULL if all are known"),
			integer("schema_version"),
			bigint("forecast_run"),
			double("surprise").comment("Deviation of the change's time bucket from its forecast, in standard " +
				"deviations; for the current bucket only an excess counts"),
			lsn("primary_lsn").comment("LSN of the commit on the primary that wrote it"),
		},
	},
	{
		Name:    "change_profile",
		Comment: "Changes per table and minute, with the forecast that applied at the time",
		Columns: []Column{
			text("relation"),
			timestamptz("bucket"),
			bigint("inserts"),
			bigint("updates"),
			bigint("deletes"),
			bigint("bytes"),
			bigint("forecast_run"),
			double("expected"),
			double("lo"),
			double("hi"),
			double("surprise"),
		},
	},
	{
		Name: "capture_status",
		Comment: "Progress of capture, one row per source. WAL is confirmed to the primary only once its changes are " +
			"sealed in a segment file; retained_bytes is the WAL that the primary keeps for the agent",
		Columns: []Column{
			text("source"),
			text("state"),
			text("slot"),
			lsn("received_lsn"),
			lsn("confirmed_lsn"),
			lsn("sealed_lsn"),
			timestamptz("sealed_at"),
			timestamptz("last_commit_time"),
			double("lag_ms"),
			bigint("changes"),
			bigint("transactions"),
			bigint("retained_bytes"),
			text("message"),
			timestamptz("verified_at").comment("When all tables were last compared with the primary; message names " +
				"the tables that differ"),
			lsn("verified_lsn").comment("The primary's LSN at the start of that comparison"),
			lsn("stored_lsn").comment("LSN up to which the history has been copied to object storage"),
			timestamptz("stored_at").comment("When the segment with stored_lsn was sealed"),
		},
	},
	{
		Name:    "verification",
		Comment: "The tables that you may read, with the results and the progress of their comparison with the primary",
		Columns: []Column{
			text("relation"),
			text("state").comment("The latest result: equal, different, excluded, not verified, or pending before the first"),
			timestamptz("checked_at").comment("When the table's last comparison ended"),
			bigint("differing_rows"),
			double("progress").comment("The share of the table, from 0 to 1, that the current scheduled comparison has passed"),
			text("reason").comment("Why the table is excluded or not verified"),
		},
	},
	{
		Name: "capture_gaps",
		Comment: "Ranges of WAL that could not be captured, with the reason. If relation is set, its rows are " +
			"unknown in that range",
		Columns: []Column{
			text("source"),
			text("relation"),
			lsn("from_lsn").comment("Start of the gap, exclusive. If relation is NULL, the commits in change_log " +
				"between from_lsn and to_lsn are those that the primary lost"),
			lsn("to_lsn"),
			timestamptz("noticed_at"),
			text("reason"),
		},
	},
	{
		Name:    "recent_transactions",
		Comment: "The transactions of the last 24 hours, with their changes of the tables that you may read",
		Columns: []Column{
			timestamptz("commit_time"),
			bigint("xid"),
			lsn("lsn"),
			bigint("changes").comment("Rows changed; a truncated table counts as one"),
			bigint("inserts"),
			bigint("updates"),
			bigint("deletes"),
			bigint("truncates"),
			text("relations"),
			double("surprise").comment("The transaction's share of a table's excess over its forecast for that " +
				"minute, in standard deviations; NULL without a forecast"),
			text("undo").comment("The query that returns the script to reverse it"),
		},
	},
	{
		Name:    "lost_transactions",
		Comment: "The captured transactions that the primary lost in a failover or restore",
		Columns: []Column{
			timestamptz("commit_time"),
			bigint("xid"),
			lsn("lsn").comment("Position of the commit in change_log"),
			lsn("primary_lsn").comment("LSN of the commit on the former primary"),
			bigint("changes"),
			text("relations"),
			timestamptz("noticed_at").comment("When the agent detected the loss"),
			boolean("certain").comment("False after a restore without a new timeline: the primary may then still " +
				"have the transaction"),
		},
	},
	{
		Name:    "tables",
		Comment: "The captured tables",
		Columns: []Column{
			text("relation"),
			oid("oid"),
			integer("schema_version"),
			text("replica_identity"),
			bigint("rows"),
			bigint("versions"),
			lsn("folded_lsn").comment("LSN up to which changes are merged into the table"),
			text("note"),
		},
	},
	{
		Name:    "history_sizes",
		Comment: "The size of each table's local history, without its current rows",
		Columns: []Column{
			text("relation"),
			oid("oid"),
			bigint("bytes").comment("The sum of change_bytes and version_bytes, before compression"),
			bigint("changes"),
			bigint("change_bytes"),
			bigint("versions"),
			bigint("version_bytes"),
			timestamptz("oldest_change"),
		},
	},
}
