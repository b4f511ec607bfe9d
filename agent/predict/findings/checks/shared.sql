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
  SELECT least(coalesce(extract(epoch FROM now() - coalesce(stats_reset, (
    SELECT min(least(pg_stat_get_last_vacuum_time(oid), pg_stat_get_last_autovacuum_time(oid),
      pg_stat_get_last_analyze_time(oid), pg_stat_get_last_autoanalyze_time(oid)))
    FROM pg_class WHERE relkind = 'r' AND NOT relisshared)))::float8, 0),
    -- A promoted standby has seen the primary's load only since the end of its recovery.
    extract(epoch FROM now() - pg_last_xact_replay_timestamp())::float8) AS seconds
  FROM pg_stat_database WHERE datname = current_database()
), excluded AS NOT MATERIALIZED ( -- roles that default privileges would give more access to a copy than to the table
  SELECT c.oid, string_agg(CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, ', ') AS roles
  FROM pg_class c, (SELECT DISTINCT grantee FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclobjtype = 'r') d
  WHERE grantee <> relowner AND (NOT has_table_privilege(grantee, c.oid, 'SELECT')
    OR relrowsecurity AND grantee NOT IN (SELECT oid FROM pg_roles WHERE rolbypassrls))
  GROUP BY c.oid
)
