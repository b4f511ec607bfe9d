-- Returns a successor's state: whether it is a standby that receives WAL, whether replay is blocked, and whether a
-- restart is pending.
SELECT pg_is_in_recovery(),
  (SELECT greatest(c.timeline_id, r.min_recovery_end_timeline) FROM pg_control_checkpoint() c, pg_control_recovery() r),
  coalesce((SELECT status FROM pg_stat_wal_receiver), 'not connected'),
  CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() ELSE false END,
  coalesce((SELECT max(extract(epoch FROM clock_timestamp() - xact_start)) FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()), 0)::float8,
  EXISTS (SELECT FROM pg_settings WHERE pending_restart)
