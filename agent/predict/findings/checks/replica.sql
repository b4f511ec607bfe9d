-- The indexes that queries on a replica have used. A physical replica has the OIDs of its primary.
SELECT json_build_object('Index', indexrelid::text, 'Scans', idx_scan) FROM pg_stat_user_indexes WHERE idx_scan > 0
UNION ALL -- the entry "young" counts the replicas whose statistics are too recent
SELECT json_build_object('Index', 'young', 'Scans', 1) FROM pg_stat_database, arguments
WHERE datname = current_database() -- only the shared statistics record that a backend's crash has discarded all of them
  AND extract(epoch FROM now() - coalesce(stats_reset,
    greatest(pg_postmaster_start_time(), (SELECT stats_reset FROM pg_stat_archiver)))) < (j ->> 'MinSeconds')::float8
