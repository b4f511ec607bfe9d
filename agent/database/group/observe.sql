-- What an agent reports about the server beside it; the keys are the fields of Server and Usage in observe.go.
-- Connections are rounded down to 5% of the limit, so that the report of a steady server does not change.
SELECT json_build_object('Role', CASE WHEN pg_is_in_recovery() THEN 'standby' ELSE 'primary' END,
    'System', (SELECT system_identifier::text FROM pg_control_system()), 'Started', pg_postmaster_start_time(),
    'Connections', CASE WHEN pg_is_in_recovery() THEN (SELECT count(*) / step * step FROM pg_stat_activity
      WHERE datid > 0 AND usesysid > 0 AND usename <> current_user
        AND coalesce(backend_type, 'client backend') = 'client backend') END),
  -- Unique indexes are never reported as unused. A physical standby has the OIDs of its primary.
  -- A backend's crash discards the statistics without restarting the postmaster. Only the shared ones record that time.
  json_build_object('Since',
    coalesce(stats_reset, greatest(pg_postmaster_start_time(), (SELECT stats_reset FROM pg_stat_archiver))),
    'Used', (SELECT json_agg(indexrelid::int8 ORDER BY indexrelid) FROM pg_index
      WHERE pg_is_in_recovery() AND NOT indisunique AND indexrelid >= 16384 AND pg_stat_get_numscans(indexrelid) > 0)),
  (SELECT sum(xact_commit + xact_rollback)::float8 FROM pg_stat_database)
FROM pg_stat_database, greatest(current_setting('max_connections')::int / 20, 1) step WHERE datname = current_database()
