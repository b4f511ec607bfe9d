-- Only client connections are counted. Parallel workers and WAL senders have separate slots.
SELECT d.xact_commit::float8, d.xact_rollback::float8, d.tup_returned::float8, d.tup_fetched::float8,
       d.tup_inserted::float8, d.tup_updated::float8, d.tup_deleted::float8,
       d.blks_read::float8, d.blks_hit::float8, d.temp_bytes::float8, d.deadlocks::float8,
       (CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0')::float8,
       (SELECT %s)::float8,
       (SELECT count(*) FROM pg_stat_activity WHERE coalesce(backend_type, CASE WHEN datid > 0
         THEN 'client backend' END) = 'client backend')::float8,
       (current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true)::int, 0))::float8,
       (SELECT max(age(datfrozenxid)) FROM pg_database WHERE datallowconn)::float8
  FROM pg_stat_database d
 WHERE d.datname = current_database()
