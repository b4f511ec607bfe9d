SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint, blks_hit, blks_read, temp_bytes, deadlocks
  FROM pg_stat_database WHERE datname = current_database()
