package catalog

import (
	"strings"

	"foreshadow/forecast"
)

// Relations lists the relations of schema foreshadow. Each implementation (agent/shadow/views/NAME.sql, tablesView in
// agent/shadow/views.go, or a function in agent/views.go) returns these columns in this order. Add a new column in both
// places, then run make golden to update the manual.
var Relations = []Relation{
	// The temporal shadow.

	relation("change_log", "Every committed change since capture began, in commit order; logical messages "+
		"(transaction_type message, ddl) for logins that may read every table",
		"commit_time timestamptz -- By the primary's clock; NULL, as xid is, for a message outside a transaction",
		"lsn pg_lsn -- Position of the commit: its LSN on the primary, plus an offset once the primary's WAL has gone back",
		"seq bigint, xid bigint, relation text, transaction_type text",
		"primary_key jsonb -- The columns of the replica identity; of a table whose rows are sent whole, those "+
			"of its primary key, NULL without one",
		"before jsonb -- The old row as far as the primary sent it: all of it under REPLICA IDENTITY FULL, "+
			"otherwise the key where it changed",
		"after jsonb",
		"unknown_columns text -- Names of columns whose large value was not sent and is not known, "+
			"comma-separated; NULL when all are known",
		"schema_version integer, forecast_run bigint",
		"surprise double precision -- How far the change's time bucket lay from its forecast, in standard "+
			"deviations; while it lasts, only too many changes count",
		"primary_lsn pg_lsn -- LSN of the commit on the primary that wrote it"),
	relation("change_profile", "Changes of each table by minute, with what the forecast in force expected",
		"relation text, bucket timestamptz, inserts bigint, updates bigint, deletes bigint, bytes bigint",
		"forecast_run bigint, expected double precision, lo double precision, hi double precision",
		"surprise double precision"),
	relation("capture_status", "Where capture stands, one row per source; only what is sealed, in segments "+
		"beside the database file, is confirmed; retained_bytes is the log that the primary keeps for it",
		"source text, state text, slot text, received_lsn pg_lsn, confirmed_lsn pg_lsn, sealed_lsn pg_lsn",
		"sealed_at timestamptz, last_commit_time timestamptz, lag_ms double precision, changes bigint",
		"transactions bigint, retained_bytes bigint, message text",
		"verified_at timestamptz -- When all tables were last compared with the primary, since the agent "+
			"started; message names those that differ",
		"verified_lsn pg_lsn -- The primary's position at the beginning of that comparison",
		"stored_lsn pg_lsn -- Up to where the history is in the object storage too",
		"stored_at timestamptz -- When that was sealed"),
	relation("capture_gaps", "Stretches of the log that could not be captured and, with a relation, in which its "+
		"rows are not known; and why",
		"source text, relation text",
		"from_lsn pg_lsn -- The gap begins after it. Without a relation, the commits of change_log between from_lsn and "+
			"to_lsn are those that the primary lost",
		"to_lsn pg_lsn, noticed_at timestamptz, reason text"),
	relation("tables", "The captured tables",
		"relation text, oid oid, schema_version integer, replica_identity text, rows bigint, versions bigint",
		"folded_lsn pg_lsn -- Up to where changes are merged into the table",
		"note text"),

	// Forecasts.

	relation("series", "Every measured series: volumes, load, host, changes",
		"series text, kind text, object text, measure text, unit text, source text, step interval, points bigint",
		"first_at timestamptz, last_at timestamptz, last_value double precision, description text"),
	relation("series_points", "The measured values of every series",
		"series text, at timestamptz, value double precision"),
	relation("volume_forecast", "Expected rows and bytes of each table, with the model's backtest; "+
		"flag says where the model adds nothing",
		"run_id bigint, relation text, measure text, at timestamptz, p10 double precision, p50 double precision",
		"p90 double precision, model text, trained_from timestamptz, trained_to timestamptz",
		"backtest_origins integer, mase double precision, skill double precision, coverage double precision",
		"flag text"),
	relation("load_forecast", "Expected query load and host load, with the backtest that chose the model; flag "+
		"says where the model adds nothing",
		"run_id bigint, series text, query text, measure text, at timestamptz, mean double precision",
		"lo double precision, hi double precision, level double precision, model text, trained_from timestamptz",
		"trained_to timestamptz, backtest_origins integer, mase double precision, skill double precision",
		"coverage double precision, flag text"),
	relation("load_by_hour_of_week", "The usual load of statements, users, applications, database and host in "+
		"each hour of the week, in UTC",
		"series text, object text, measure text, unit text",
		"day_of_week integer -- 1 is Monday",
		"hour_of_day integer, mean double precision, p50 double precision, p90 double precision",
		"hours bigint -- How many such hours were measured"),
	relation("limits_forecast", "When limits will be reached; p10 is the early date; flag says where the model "+
		"adds nothing",
		"run_id bigint",
		"limit_kind text -- "+strings.Join(forecast.LimitKinds, ", "),
		"object text, current_value double precision, max_value double precision, unit text, p10 timestamptz",
		"p50 timestamptz, p90 timestamptz",
		"note text -- Such as: no limit in sight",
		"model text, trained_from timestamptz, trained_to timestamptz, backtest_origins integer",
		"mase double precision, skill double precision, coverage double precision, flag text"),
	relation("schema_changes", "The changes of tables' schemas that are known: captured since the agent began, "+
		"or imported",
		"at timestamptz",
		"relation text -- The table's name after the change",
		"kind text",
		"object text -- The column, index or constraint, or the table's former name",
		"source text"),
	relation("schema_forecast", "How likely each table's schema is to change, and when; limits that will force a "+
		"change are joined in",
		"run_id bigint, relation text",
		"what text -- any change, or a kind of change",
		"p10 timestamptz -- The early date: one chance in ten that it comes sooner; NULL beyond the horizon of "+
			"limits",
		"p50 timestamptz, p90 timestamptz",
		"probability double precision -- That at least one such change comes within the span of time in column "+
			"within",
		"within interval, because text, model text, trained_from timestamptz, trained_to timestamptz",
		"backtest_origins integer",
		"skill double precision -- 1 - Brier score / that of the constant, at the schema's own earlier quarters; "+
			"NULL while they are too few",
		"flag text"),
	relation("forecast_runs", "Each series of each run of the last five weeks, and of one run a week before them, with "+
		"the model chosen, its backtest and the parameters in force; flag says where the model adds nothing",
		"run_id bigint, started_at timestamptz, horizon interval, model_version bigint, series text, model text",
		"trained_from timestamptz, trained_to timestamptz, backtest_origins integer, mase double precision",
		"skill double precision, coverage double precision, parameters jsonb, flag text"),
	relation("forecast_errors", "Every forecast whose time has come, beside what happened and what the seasonal "+
		"naive of that run would have said",
		"run_id bigint, model_version bigint, series text, kind text, object text, measure text, unit text",
		"model text, trained_from timestamptz, trained_to timestamptz, started_at timestamptz, at timestamptz",
		"lead interval, mean double precision, lo double precision, hi double precision, level double precision",
		"actual double precision, naive double precision, error double precision, naive_error double precision",
		"inside boolean"),
	relation("forecast_accuracy", "How past runs did, for each series and horizon",
		"series text, kind text, object text, measure text, unit text",
		"horizon interval -- Points up to so far ahead, and beyond the horizon before it",
		"runs bigint, first_run timestamptz, last_run timestamptz, models text, points bigint",
		"error double precision -- Mean absolute error, in the series' unit",
		"naive_error double precision, bias double precision, smape double precision",
		"skill double precision -- 1 - error / naive_error; at or below zero, flagged, the model adds nothing to "+
			"the same hour of the day before or, for volumes, the last level",
		"level double precision",
		"coverage double precision -- Share of the points inside their intervals, which promise level, in percent",
		"flag text"),
	relation("models", "The parameters in force; changed by ALTER PREDICTIVE MODEL",
		"model text, description text, version bigint, parameter text, value text, initialized boolean",
		"active boolean"),

	// Governance.

	relation("requests", "Every request; a governed one needs an approval from each account",
		"request_id bigint, state text, kind text, target text, statement text, proposer text",
		"proposed_at timestamptz, expires_at timestamptz, hash text, plan jsonb, missing text, fence bigint",
		"message text"),
	relation("approvals", "Approvals given, with the hash they were given on",
		"request_id bigint, account text, member text, hash text, approved_at timestamptz, revoked boolean",
		"key text -- Fingerprint of the key that signed it; NULL when it is not signed",
		"signed text -- What the signature is of; a line feed follows",
		"signature text -- As ssh-keygen -Y verify reads it"),
	relation("accounts", "", "account text, epoch bigint, members bigint",
		"signatures boolean -- Whether approvals must be signed"),
	relation("keys", "Public keys by which members sign approvals; dropped ones stay for the signatures that they made",
		"account text, member text, person text, fingerprint text, public_key text",
		"request_id bigint -- The request that registered it",
		"dropped boolean"),
	relation("members", "", "account text, member text, person text"),
	relation("audit_log", "Every transition of governance; each entry's hash covers the one before",
		"seq bigint, at timestamptz, actor text, action text, request_id bigint, detail text, prev_hash text",
		"hash text"),
	relation("cluster_members", "",
		"agent text, address text, voter boolean, leader boolean, self boolean, applied_index bigint",
		"standing text -- voting, joining (it is expected, or copies the history) or leaving",
		"version bigint -- Of the decisions that the agent understands"),

	// Instances.

	relation("instances", "Predictive instances; connect to one by its name as database",
		"name text, state text, source text, fidelity text, horizon timestamptz, as_of_lsn pg_lsn",
		"request_id bigint, size_bytes bigint, max_size bigint, created_at timestamptz, expires_at timestamptz",
		"message text, share double precision",
		"volume text -- What if: the tables with other rows than forecast; only in the database that they are in",
		"load double precision -- What if: the factor of the forecast load",
		"backend text -- Where it runs: local, on the agent's host, or kubernetes"),
	relation("operations", "Long work under way or lately ended: initial copies, instance builds",
		"operation text, object text, phase text, done bigint, total bigint, unit text, percent double precision",
		"started_at timestamptz, updated_at timestamptz, eta interval, message text"),
	relation("instance_reports", "How true each instance is to its forecast",
		"name text, relation text, source_rows bigint, projected_rows bigint, actual_rows bigint",
		"size_bytes bigint, check_name text, result text"),
	relation("instance_backtests", "How close each prediction of today came to today, beside a plain copy of the cut; "+
		"results stay for 400 days, also when the instance is gone",
		"name text, cut timestamptz, horizon timestamptz",
		"measure text -- verdict, rows, fan-out, fan-out p99, statement rows, statement buffers, or statement plan, "+
			"which is 1 for the same plan as today",
		"object text -- A table, or a table and its foreign key",
		"statement text, today double precision, predicted double precision, plain_copy double precision",
		"note text -- The verdict, or why a line does not count for it"),
	relation("masking_rules", "The columns with a rule of MASK COLUMN",
		"relation text, column_name text, rule text",
		"request_id bigint -- The request that set it",
		"decided_for text -- The column's name in that request"),
	relation("masking_suggestions", "Columns without a rule whose names or first values look personal; only members of "+
		"the accounts see them",
		"relation text, column_name text",
		"looks text -- Such as email",
		"evidence text, rule text"),
	relation("masking_proposal", "The rules that an application is expected to need on a strictly masked instance, for "+
		"review; only members of the accounts see them",
		"relation text, column_name text",
		"rule text -- NULL where a column cannot be masked and may be personal",
		"reason text"),
	relation("test_grants", "The reading logins of this agent that may run TEST RELEASE and RUN LOAD",
		"instance text, login text",
		"role text -- The right holds while the login has this role",
		"request_id bigint -- The request that granted it"),
	relation("rehearsals", "What was tried out on instances: the projected load, releases, drills; reports stay for "+
		"400 days, also when the instance is gone",
		"rehearsal bigint, kind text, instance text, source text, horizon timestamptz, started_at timestamptz",
		"ended_at timestamptz", "verdict text -- pass, fail or unknown",
		"reason text -- For members of the two accounts, since it can hold values of rows",
		"headroom double precision -- How many times the load the instance bears",
		"p10 timestamptz, p50 timestamptz, p90 timestamptz -- When the forecast reaches that; p10 is the early date",
		"disk_peak_bytes bigint -- The most space that a release took beside what was in use before, without the log",
		"disk_growth_bytes bigint -- How much of it stays; negative if less is in use than before",
		"replica_lag_ms double precision -- How far a release sets replicas back; NULL until a drill has measured how "+
			"fast log is replayed",
		"time_covered double precision -- The share of the primary's execution time whose statements were replayed",
		"time_matched double precision -- The share whose statements also returned the primary's rows per call, within 2x",
		"unplanned bigint -- Queries of the load that could not be planned on the instance"),
	relation("rehearsal_statements", "How each statement of the load did; latencies count from the time at which a call "+
		"was due",
		"rehearsal bigint, phase text",
		"statement text -- NULL stands for all together",
		"calls bigint, errors bigint, rows bigint, p50_ms double precision, p95_ms double precision",
		"p99_ms double precision, plan text, note text",
		"rows_per_call double precision -- Of the successful calls",
		"primary_rows_per_call double precision -- NULL for a statement of your own",
		"time_share double precision -- The statement's share of the primary's execution time"),
	relation("rehearsal_steps", "The statements of each release that was tested, and the phases of each drill",
		"rehearsal bigint, step integer, phase text",
		"statement text -- As detail, for members of the two accounts",
		"lock text -- The strongest that it took",
		"duration_ms double precision, waited_ms double precision",
		"held_ms double precision -- How long it had the lock",
		"blocked bigint -- Calls of the load that waited for it",
		"longest_block_ms double precision, rewritten_bytes bigint, wal_bytes bigint, verdict text, detail text"),
	relation("snapshots", "States of the database that CREATE SNAPSHOT holds, on every agent",
		"name text, agent text, source text",
		"position pg_lsn -- What had committed up to there is in it",
		"committed_at timestamptz -- Of the last commit in it; NULL if that is not known",
		"tables bigint",
		"request_id bigint -- The request that made it",
		"created_at timestamptz",
		"digest text -- Covers all rows; it stands in the audit log since the snapshot was made"),
	// Policies and successors.

	relation("policies", "What the agent does by itself, within what both accounts approved",
		"name text, source text, agent text",
		"state text -- watching; warned, when the early date lies within the condition's time; fired; waiting for the end of "+
			"its pause or of a freeze, or for approvals; paused; no data; failed; ended",
		"condition text -- NULL for a schedule",
		"schedule text, time_zone text",
		"action text -- The statement that it runs",
		"value text -- What was found when the condition was last checked",
		"early timestamptz -- One chance in ten that it comes true sooner",
		"median timestamptz -- When the condition is expected to come true; the policy acts once that lies within its time",
		"holds integer -- How many checks in a row say so; the third one acts",
		"checked_at timestamptz, next_at timestamptz",
		"runs bigint -- How many of the approved runs are used",
		"ends_at timestamptz -- When the approval ends",
		"request_id bigint -- The request that made it, or altered it last",
		"message text -- Why it does not act now; of a failure only for members of the two accounts"),
	relation("policy_runs", "Each time that a policy acted, or should have",
		"run bigint, policy text, at timestamptz",
		"cause text -- condition, schedule, or missed: made up for once, since it could not begin in time",
		"outcome text -- running; done; requested, when it waits for both accounts; skipped, when an earlier run had not "+
			"ended or another policy did the same; failed",
		"request_id bigint -- The request that it made",
		"ended_at timestamptz, statement text",
		"detail text -- For members of the two accounts, since it can hold values of rows"),
	relation("notices", "The notices of policies, successors and capture, a row for each receiver",
		"notice bigint, at timestamptz",
		"topic text -- policy, successor or capture",
		"object text -- Its name",
		"subject text",
		"statement text -- What answers it",
		"receiver text -- webhook, command or mail; listen where none of them is set",
		"state text -- sent; waiting, while it is tried again; dead, after a day",
		"tries integer",
		"error text -- Of the last try; for members of the two accounts"),
	relation("successors", "Standbys that can take over from the primary: what each needs for that, always current",
		"name text",
		"state text -- building, streaming (not yet checked), ready, not ready, switching or primary",
		"item text, ok boolean, found text, needed text, checked_at timestamptz"),
	relation("metrics", "The figures that this agent gives to Prometheus; of a histogram its count and sum",
		"metric text, labels jsonb, value double precision"),
	relation("settings", "The agent's settings and where each came from", "name text, value text, source text"),
}

// Hidden lists the columns that contain the application's query texts, each with a condition that selects the affected
// rows. As in PostgreSQL, only roles that may read all statistics see them. Text written by account members, such as
// requests and policies, is public. Text that can contain row values, such as failure reasons, is restricted to members
// in agent/views.go.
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
