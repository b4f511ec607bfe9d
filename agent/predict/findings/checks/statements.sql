-- The statements that took the most time or half of their timeout, except those marked with $1. From PostgreSQL 17, each
-- entry has its own start time. The server's timeout is known only if no setting overrides it for this session.
, settings AS (
  SELECT setrole, setdatabase, CASE WHEN value ~ '^[0-9.]+$' THEN value::float8
    WHEN value ~ '^[0-9.]+ *(ms|s|min|h|d)$' THEN 1000 * date_part('epoch', value::interval) END AS ms
  FROM pg_db_role_setting, unnest(setconfig) setting, substring(setting FROM '^statement_timeout=(.*)') value
  WHERE value IS NOT NULL AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
), timed AS (
  SELECT *, nullif(coalesce(
    (SELECT ms FROM settings WHERE setrole IN (0, userid) ORDER BY setrole DESC, setdatabase DESC LIMIT 1),
    (SELECT reset_val::float8 FROM pg_settings WHERE name = 'statement_timeout'
      AND NOT EXISTS (SELECT FROM settings WHERE pg_get_userbyid(setrole) = session_user))), 0) AS timeout
  FROM {schema}.pg_stat_statements, {schema}.pg_stat_statements_info
  WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database()) AND strpos(query, $1) = 0
), entries AS (
  SELECT queryid, min(query COLLATE "C") AS query, sum(calls) AS calls, sum(rows) AS rows, sum(total_exec_time) AS ms,
    sum(shared_blks_hit + shared_blks_read) AS blocks, sum(sum(total_exec_time) FILTER (WHERE toplevel)) OVER () AS all_ms,
    extract(epoch FROM now() - min({since})) AS seconds,
    -- A role whose mean exceeds its timeout must override that in its sessions.
    max(ARRAY[mean_exec_time / timeout, timeout, max_exec_time, stddev_exec_time])
      FILTER (WHERE mean_exec_time < timeout) AS nearest
  FROM timed GROUP BY queryid
)
SELECT json_build_object('QueryID', queryid, 'Text', query, 'Calls', calls, 'Rate', calls / greatest(seconds, 1),
  'TimeShare', ms / greatest(all_ms, ms, 1), 'Blocks', blocks / calls, 'Rows', rows / calls, 'Seconds', ms / calls / 1000,
  'Timeout', nearest[2] / 1000, 'Slowest', nearest[3] / 1000, 'Deviation', nearest[4] / 1000,
  'ResetAt', floor(extract(epoch FROM now()) - seconds))
FROM entries WHERE queryid IS NOT NULL AND calls >= 3 ORDER BY (nearest[1] >= 0.5) IS TRUE DESC, ms DESC LIMIT 100
