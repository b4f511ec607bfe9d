-- Returns the progress of the base backup and the WAL retained for it. Byte counts are 0 while they are unknown.
SELECT CASE b.phase WHEN 'waiting for checkpoint to finish'
    THEN 'waiting for a spread checkpoint on the primary, which can take minutes; CHECKPOINT there ends the wait'
    ELSE coalesce(b.phase, '') END,
  coalesce(b.backup_streamed, 0)::int8, coalesce(b.backup_total, 0)::int8,
  coalesce(pg_current_wal_lsn() - s.restart_lsn, 0)::int8
FROM (SELECT $1::text AS slot) x
LEFT JOIN pg_replication_slots s ON s.slot_name = x.slot
LEFT JOIN pg_stat_progress_basebackup b
  ON b.pid IN (SELECT pid FROM pg_stat_replication WHERE application_name = x.slot)
