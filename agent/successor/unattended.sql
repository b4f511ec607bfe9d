-- Drops the inactive physical slots that retain more than $4 bytes of WAL, and returns their names. It considers slot $1
-- and the slots of the successors in $3, whose names have the prefix $2. CASE ensures the order of evaluation.
SELECT slot_name::text FROM pg_replication_slots
WHERE CASE WHEN (slot_name = $1::text OR slot_name IN (SELECT $2::text || unnest($3::text[])))
    AND slot_type = 'physical' AND NOT active AND pg_current_wal_lsn() - restart_lsn > $4::int8
  THEN pg_drop_replication_slot(slot_name) IS NOT NULL END
