-- The start of every check. The fields of "arguments" are set in findings.go and limits.go.
WITH arguments AS (SELECT $1::json AS j
), relations AS NOT MATERIALIZED (
  SELECT c.*, n.nspname, n.nspname || '.' || c.relname AS label
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE n.nspname <> 'information_schema' AND n.nspname NOT LIKE 'pg\_%'
), locked AS MATERIALIZED ( -- reading the size or the definition of these relations would wait
  SELECT DISTINCT coalesce(i.indrelid, l.relation) AS oid
  FROM pg_locks l LEFT JOIN pg_index i ON i.indexrelid = l.relation
  WHERE l.locktype = 'relation' AND l.mode = 'AccessExclusiveLock'
    AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
), period AS MATERIALIZED ( -- if the statistics were never reset, they are at least as old as the oldest time in them
  SELECT coalesce(extract(epoch FROM now() - coalesce(stats_reset, (
    SELECT min(least(pg_stat_get_last_vacuum_time(oid), pg_stat_get_last_autovacuum_time(oid),
      pg_stat_get_last_analyze_time(oid), pg_stat_get_last_autoanalyze_time(oid)))
    FROM pg_class WHERE relkind = 'r' AND NOT relisshared)))::float8, 0) AS seconds
  FROM pg_stat_database WHERE datname = current_database()
)
