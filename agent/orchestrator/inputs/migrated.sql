-- The tables that deployments have probably written after an LSN, given the names of the migration history tables.
WITH changes AS NOT MATERIALIZED (
  FROM ({log}) WHERE transaction_type NOT IN ('ddl', 'message')
), migrations AS (
  SELECT DISTINCT lsn, commit_time FROM changes WHERE lsn > {since} AND list_contains([{ledgers}]::VARCHAR[], relation)
), writes AS ( -- from one hour before the first migration
  SELECT relation, lsn, commit_time, count(*) >= 1000 OR bool_or(transaction_type = 'truncate') AS is_bulk,
    lsn = min(lsn) OVER (PARTITION BY relation) AS was_idle
  FROM changes WHERE commit_time > (SELECT coalesce(min(commit_time), now()) - INTERVAL 1 HOUR FROM migrations)
  GROUP BY relation, lsn, commit_time
)
SELECT DISTINCT relation FROM writes w ASOF LEFT JOIN migrations m ON w.lsn <= m.lsn
-- Some tools record a migration in its own transaction, others afterward, and a plain script records nothing.
WHERE w.lsn > {since}
  AND (w.lsn = m.lsn OR is_bulk OR was_idle AND w.commit_time > coalesce(m.commit_time, now()) - INTERVAL 1 MINUTE)
