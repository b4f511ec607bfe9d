package catalog

import (
	"strings"

	"foreshadow/forecast"
)

// Relations lists the relations of schema foreshadow. Each implementation (agent/shadow/views/NAME.sql, tablesView in
// agent/shadow/source.go, or a function in agent/frontend) returns these columns in this order. Add a new column in
// both places, then run make golden to update the manual.
var Relations = []Relation{
	// The temporal shadow.

	relation("change_log", "Every committed change since capture began, in commit order. Logical messages "+
		"(transaction_type message or ddl) are shown only to logins that may read every table",
		"commit_time timestamptz -- Commit time by the primary's clock; NULL, like xid, for a message outside a "+
			"transaction",
		"lsn pg_lsn -- Position of the commit: its LSN on the primary, plus an offset after a failover or restore "+
			"has rewound the primary's WAL",
		"seq bigint, xid bigint, relation text, transaction_type text",
		"primary_key jsonb -- The replica identity columns; under REPLICA IDENTITY FULL the primary key, or NULL if "+
			"there is none",
		"before jsonb -- The old row as sent by the primary: all columns under REPLICA IDENTITY FULL, otherwise the "+
			"key if it changed",
		"after jsonb",
		"unknown_columns text -- Comma-separated columns whose TOAST value was not sent and is unknown; NULL if all "+
			"are known",
		"schema_version integer, forecast_run bigint",
		"surprise double precision -- Deviation of the change's time bucket from its forecast, in standard "+
			"deviations; for the current bucket only an excess counts",
		"primary_lsn pg_lsn -- LSN of the commit on the primary that wrote it"),
	relation("change_profile", "Changes per table and minute, with the forecast that applied at the time",
		"relation text, bucket timestamptz, inserts bigint, updates bigint, deletes bigint, bytes bigint",
		"forecast_run bigint, expected double precision, lo double precision, hi double precision",
		"surprise double precision"),
	relation("capture_status", "Progress of capture, one row per source. WAL is confirmed to the primary only once "+
		"its changes are sealed in a segment file; retained_bytes is the WAL that the primary keeps for the agent",
		"source text, state text, slot text, received_lsn pg_lsn, confirmed_lsn pg_lsn, sealed_lsn pg_lsn",
		"sealed_at timestamptz, last_commit_time timestamptz, lag_ms double precision, changes bigint",
		"transactions bigint, retained_bytes bigint, message text",
		"verified_at timestamptz -- When all tables were last compared with the primary since the agent started; "+
			"message names the tables that differ",
		"verified_lsn pg_lsn -- The primary's LSN at the start of that comparison",
		"stored_lsn pg_lsn -- LSN up to which the history has been copied to object storage",
		"stored_at timestamptz -- When the segment with stored_lsn was sealed"),
	relation("capture_gaps", "Ranges of WAL that could not be captured, with the reason. If relation is set, its "+
		"rows are unknown in that range",
		"source text, relation text",
		"from_lsn pg_lsn -- Start of the gap, exclusive. If relation is NULL, the commits in change_log between "+
			"from_lsn and to_lsn are those that the primary lost",
		"to_lsn pg_lsn, noticed_at timestamptz, reason text"),
	relation("tables", "The captured tables",
		"relation text, oid oid, schema_version integer, replica_identity text, rows bigint, versions bigint",
		"folded_lsn pg_lsn -- LSN up to which changes are merged into the table",
		"note text"),

	// Forecasts.

	relation("series", "Every measured series: volumes, load, host, changes",
		"series text, kind text, object text, measure text, unit text, source text, step interval, points bigint",
		"first_at timestamptz, last_at timestamptz, last_value double precision, description text"),
	relation("series_points", "The measured values of every series",
		"series text, at timestamptz, value double precision"),
	relation("volume_forecast", "Expected rows and bytes of each table, with the model's backtest; flag marks a "+
		"model that is no better than the baseline",
		"run_id bigint, relation text, measure text, at timestamptz, p10 double precision, p50 double precision",
		"p90 double precision, model text, trained_from timestamptz, trained_to timestamptz",
		"backtest_origins integer, mase double precision, skill double precision, coverage double precision",
		"flag text"),
	relation("load_forecast", "Expected query load and host load, with the backtest that chose the model; flag marks "+
		"a model that is no better than the baseline",
		"run_id bigint, series text, query text, measure text, at timestamptz, mean double precision",
		"lo double precision, hi double precision, level double precision, model text, trained_from timestamptz",
		"trained_to timestamptz, backtest_origins integer, mase double precision, skill double precision",
		"coverage double precision, flag text"),
	relation("load_by_hour_of_week", "The usual load of statements, users, applications, database and host in "+
		"each hour of the week, in UTC",
		"series text, object text, measure text, unit text",
		"day_of_week integer -- 1 is Monday",
		"hour_of_day integer, mean double precision, p50 double precision, p90 double precision",
		"hours bigint -- Number of hours measured"),
	relation("limits_forecast", "When limits will be reached. p10 is the early estimate; flag marks a model that is "+
		"no better than the baseline",
		"run_id bigint",
		"limit_kind text -- "+strings.Join(forecast.LimitKinds, ", "),
		"object text, current_value double precision, max_value double precision, unit text, p10 timestamptz",
		"p50 timestamptz, p90 timestamptz",
		"note text -- For example: no limit in sight",
		"model text, trained_from timestamptz, trained_to timestamptz, backtest_origins integer",
		"mase double precision, skill double precision, coverage double precision, flag text"),
	relation("schema_changes", "Known changes to table schemas, either captured by the agent or imported",
		"at timestamptz",
		"relation text -- The table's name after the change",
		"kind text",
		"object text -- The column, index or constraint, or the table's former name",
		"source text"),
	relation("schema_forecast", "Probability and expected time of a schema change for each table, including changes "+
		"that a limit will force",
		"run_id bigint, relation text",
		"what text -- any change, or a kind of change",
		"p10 timestamptz -- Early estimate, with a 10% chance of an earlier change; NULL beyond the horizon of limit "+
			"forecasts",
		"p50 timestamptz, p90 timestamptz",
		"probability double precision -- Probability of at least one such change in the period given by the column "+
			"within",
		"within interval, because text, model text, trained_from timestamptz, trained_to timestamptz",
		"backtest_origins integer",
		"skill double precision -- Brier skill score against a constant forecast, on this schema's earlier quarters; "+
			"NULL if there are too few",
		"flag text"),
	relation("forecast_runs", "The chosen model, backtest and parameters of each series in each forecast run. All "+
		"runs of the last five weeks are kept, and one per week before that; flag marks a model that is no "+
		"better than the baseline",
		"run_id bigint, started_at timestamptz, horizon interval, model_version bigint, series text, model text",
		"trained_from timestamptz, trained_to timestamptz, backtest_origins integer, mase double precision",
		"skill double precision, coverage double precision, parameters jsonb, flag text"),
	relation("forecast_errors", "Every forecast for a time that has passed, with the actual value and that run's "+
		"seasonal naive forecast",
		"run_id bigint, model_version bigint, series text, kind text, object text, measure text, unit text",
		"model text, trained_from timestamptz, trained_to timestamptz, started_at timestamptz, at timestamptz",
		"lead interval, mean double precision, lo double precision, hi double precision, level double precision",
		"actual double precision, naive double precision, error double precision, naive_error double precision",
		"inside boolean"),
	relation("forecast_accuracy", "Accuracy of past forecasts, by series and horizon",
		"series text, kind text, object text, measure text, unit text",
		"horizon interval -- Longest lead time in this row; the range starts at the next shorter horizon",
		"runs bigint, first_run timestamptz, last_run timestamptz, models text, points bigint",
		"error double precision -- Mean absolute error, in the series' unit",
		"naive_error double precision, bias double precision, smape double precision",
		"skill double precision -- 1 - error / naive_error. At zero or below, the row is flagged: the model is no "+
			"better than the same hour of the previous day or, for volumes, the last value",
		"level double precision",
		"coverage double precision -- Percentage of points inside their prediction intervals; compare with level",
		"flag text"),
	relation("models", "The current model parameters; changed by ALTER PREDICTIVE MODEL",
		"model text, description text, version bigint, parameter text, value text, initialized boolean",
		"active boolean"),

	// Governance.

	relation("requests", "Every request; a governed one needs an approval from each account",
		"request_id bigint, state text, kind text, target text, statement text, proposer text",
		"proposed_at timestamptz, expires_at timestamptz, hash text, plan jsonb, missing text, fence bigint",
		"message text"),
	relation("approvals", "Approvals, with the hash that each one covers",
		"request_id bigint, account text, member text, hash text, approved_at timestamptz, revoked boolean",
		"key text -- Fingerprint of the signing key; NULL for an unsigned approval",
		"signed text -- The signed text, without its final line feed",
		"signature text -- The signature, in the format that ssh-keygen -Y verify reads"),
	relation("accounts", "", "account text, epoch bigint, members bigint",
		"signatures boolean -- Whether approvals must be signed"),
	relation("keys", "Public keys with which members sign approvals; dropped keys are kept to verify their signatures",
		"account text, member text, person text, fingerprint text, public_key text",
		"request_id bigint -- The request that registered the key",
		"dropped boolean"),
	relation("members", "", "account text, member text, person text"),
	relation("audit_log", "Every governance event; each entry's hash covers the previous entry",
		"seq bigint, at timestamptz, actor text, action text, request_id bigint, detail text, prev_hash text",
		"hash text"),
	relation("cluster_members", "",
		"agent text, address text, voter boolean, leader boolean, self boolean, applied_index bigint",
		"standing text -- voting, joining (not yet connected, or still copying the log) or leaving",
		"version bigint -- The governance protocol version that the agent supports"),

	// Instances.

	relation("instances", "Predictive instances; to connect to one, use its name as the database name",
		"name text, state text, source text, fidelity text, horizon timestamptz, as_of_lsn pg_lsn",
		"request_id bigint, size_bytes bigint, max_size bigint, created_at timestamptz, expires_at timestamptz",
		"message text, share double precision",
		"volume text -- What-if scenario: the tables whose row counts override the forecast; shown only in their own "+
			"database",
		"load double precision -- What-if scenario: the factor applied to the forecast load",
		"backend text -- Where the instance runs: local (on the agent's host) or kubernetes"),
	relation("operations", "Long-running operations, current and recent: initial copies and instance builds",
		"operation text, object text, phase text, done bigint, total bigint, unit text, percent double precision",
		"started_at timestamptz, updated_at timestamptz, eta interval, message text"),
	relation("instance_reports", "How closely each instance matches its forecast",
		"name text, relation text, source_rows bigint, projected_rows bigint, actual_rows bigint",
		"size_bytes bigint, check_name text, result text"),
	relation("instance_backtests", "Accuracy of predicting today's state from an earlier cutoff, compared with a "+
		"plain copy taken at the cutoff. Results are kept for 400 days, even after the instance is dropped",
		"name text, cut timestamptz, horizon timestamptz",
		"measure text -- verdict, rows, fan-out, fan-out p99, statement rows, statement buffers, or statement plan, "+
			"which is 1 for the same plan as today",
		"object text -- A table, or a table and its foreign key",
		"statement text, today double precision, predicted double precision, plain_copy double precision",
		"note text -- The verdict, or why the row is excluded from it"),
	relation("masking_rules", "The columns that have a MASK COLUMN rule",
		"relation text, column_name text, rule text",
		"request_id bigint -- The request that set the rule",
		"decided_for text -- The column's name in that request"),
	relation("masking_suggestions", "Columns without a rule whose names or first values suggest personal data; "+
		"visible only to account members",
		"relation text, column_name text",
		"looks text -- The suspected kind of data, such as email",
		"evidence text, rule text"),
	relation("masking_proposal", "Proposed rules that an application is likely to need on a strictly masked "+
		"instance; visible only to account members",
		"relation text, column_name text",
		"rule text -- NULL if the column may hold personal data but cannot be masked",
		"reason text"),
	relation("test_grants", "The read-only logins of this agent that may run TEST RELEASE and RUN LOAD",
		"instance text, login text",
		"role text -- The grant is valid while the login has this role",
		"request_id bigint -- The request that made the grant"),
	relation("rehearsals", "Load tests, release tests and drills run on instances. Reports are kept for 400 days, "+
		"even after the instance is dropped",
		"rehearsal bigint, kind text, instance text, source text, horizon timestamptz, started_at timestamptz",
		"ended_at timestamptz", "verdict text -- pass, fail or unknown",
		"reason text -- Visible only to account members, because it can contain row values",
		"headroom double precision -- The multiple of the load that the instance sustains",
		"p10 timestamptz, p50 timestamptz, p90 timestamptz -- When the forecast load reaches that limit; p10 is the "+
			"early estimate",
		"disk_peak_bytes bigint -- Peak additional disk space used by a release, excluding WAL",
		"disk_growth_bytes bigint -- Net disk growth after the release; negative if space was freed",
		"replica_lag_ms double precision -- Replica lag caused by a release; NULL until a drill has measured the WAL "+
			"replay rate",
		"time_covered double precision -- The share of the primary's execution time whose statements were replayed",
		"time_matched double precision -- The share whose statements also returned the primary's rows per call, within 2x",
		"unplanned bigint -- Queries of the load that could not be planned on the instance"),
	relation("rehearsal_statements", "Results for each statement of the load; latencies are measured from each "+
		"call's scheduled time",
		"rehearsal bigint, phase text",
		"statement text -- NULL in the row for all statements together",
		"calls bigint, errors bigint, rows bigint, p50_ms double precision, p95_ms double precision",
		"p99_ms double precision, plan text, note text",
		"rows_per_call double precision -- Average over the successful calls",
		"primary_rows_per_call double precision -- NULL for a user-supplied statement",
		"time_share double precision -- The statement's share of the primary's execution time"),
	relation("rehearsal_steps", "The statements of each release that was tested, and the phases of each drill",
		"rehearsal bigint, step integer, phase text",
		"statement text -- Visible only to account members, as is detail",
		"lock text -- The strongest lock taken",
		"duration_ms double precision, waited_ms double precision",
		"held_ms double precision -- How long the lock was held",
		"blocked bigint -- Number of load calls that waited for the lock",
		"longest_block_ms double precision, rewritten_bytes bigint, wal_bytes bigint, verdict text, detail text"),
	relation("snapshots", "Database states retained by CREATE SNAPSHOT, on all agents",
		"name text, agent text, source text",
		"position pg_lsn -- The snapshot contains all commits up to this position",
		"committed_at timestamptz -- Time of the snapshot's last commit; NULL if unknown",
		"tables bigint",
		"request_id bigint -- The request that created the snapshot",
		"created_at timestamptz",
		"digest text -- Hash of all rows, recorded in the audit log when the snapshot was created"),

	// Policies and successors.

	relation("policies", "Actions that the agent runs automatically, within limits approved by both accounts",
		"name text, source text, agent text",
		"state text -- watching; warned (the early estimate is within the condition's window); fired; waiting (for "+
			"its pause or a freeze to end, or for approvals); paused; no data; failed; ended",
		"condition text -- NULL for a schedule",
		"schedule text, time_zone text",
		"action text -- The statement that the policy runs",
		"value text -- Result of the last check of the condition",
		"early timestamptz -- Early estimate, with a 10% chance that the condition is met sooner",
		"median timestamptz -- When the condition is expected to be met; the policy acts once this is within the "+
			"condition's window",
		"holds integer -- Number of consecutive checks that met the condition; the policy acts on the third",
		"checked_at timestamptz, next_at timestamptz",
		"runs bigint -- Number of approved runs used",
		"ends_at timestamptz -- When the approval expires",
		"request_id bigint -- The request that created or last altered the policy",
		"message text -- Why the policy is not acting; failure reasons are visible only to account members"),
	relation("policy_runs", "Each time that a policy ran or was due to run",
		"run bigint, policy text, at timestamptz",
		"cause text -- condition, schedule, or missed (a single catch-up for runs that could not start on time)",
		"outcome text -- running; done; requested (waiting for both accounts); skipped (an earlier run had not "+
			"ended, or another policy did the same); failed",
		"request_id bigint -- The request that the run made",
		"ended_at timestamptz, statement text",
		"detail text -- Visible only to account members, because it can contain row values"),
	relation("notices", "Notices from policies, successors and capture, one row per receiver",
		"notice bigint, at timestamptz",
		"topic text -- policy, successor or capture",
		"object text -- Name of the object that the notice is about",
		"subject text",
		"statement text -- The statement to run in response",
		"receiver text -- webhook, command or mail; listen if none is configured",
		"state text -- sent; waiting (being retried); dead (given up after a day)",
		"tries integer",
		"error text -- Error of the last attempt; visible only to account members"),
	relation("successors", "Standbys that can take over from the primary, with the current status of each readiness "+
		"check",
		"name text",
		"state text -- building, streaming (not yet checked), ready, not ready, switching or primary",
		"item text, ok boolean, found text, needed text, checked_at timestamptz"),
	relation("metrics", "The metrics that this agent exports to Prometheus; histograms appear as count and sum",
		"metric text, labels jsonb, value double precision"),
	relation("settings", "The agent's settings and the source of each value", "name text, value text, source text"),
}

// Hidden lists the columns that contain the application's query texts, each with a condition that selects the affected
// rows. As in PostgreSQL, only roles that may read all statistics see them. Text written by account members, such as
// requests and policies, is public. Text that can contain row values, such as failure reasons, is restricted to members
// in agent/frontend.
var Hidden = map[string]map[string]string{
	"instance_backtests":   {"statement": "TRUE"},
	"load_forecast":        {"query": "TRUE"},
	"plan_changes":         {"statement": "TRUE", "plan_now": "TRUE", "plan_then": "TRUE", "what": "TRUE"},
	"rehearsal_statements": {"statement": "TRUE", "plan": "TRUE"},
	"series":               {"description": "s.kind = 'load'"},
}

// HiddenPlans is the subset of Hidden that is also hidden from account members. Statements are normalized, but a plan
// can contain row values.
var HiddenPlans = map[string]map[string]string{
	"plan_changes":         {"plan_now": "TRUE", "plan_then": "TRUE", "what": "TRUE"},
	"rehearsal_statements": {"plan": "TRUE"},
}
