-- Returns a successor's replication state on the primary and the WAL retained for it.
SELECT ('x' || left(pg_walfile_name(w.lsn), 8))::bit(32)::int, (w.lsn - '0/0')::int8,
  s.slot_name IS NOT NULL AND coalesce(s.wal_status, '') <> 'lost',
  coalesce(w.lsn - s.restart_lsn, 0)::int8,
  coalesce((SELECT state FROM pg_stat_replication WHERE pid = s.active_pid), 'not connected')
FROM (SELECT pg_current_wal_lsn() AS lsn) w LEFT JOIN pg_replication_slots s ON s.slot_name = $1
