-- The age of the transactions that lock each table: all of them, and those with a write lock or stronger. The agent and
-- autovacuum (except against wraparound) cancel themselves when they block others. A prepared transaction has no
-- process and must be ended explicitly. The unnamed row covers all of the database's snapshots, which CONCURRENTLY
-- commands wait for, and then the clients that hold a permanent table as schema changes do.
WITH held AS (
  SELECT l.relation, l.mode, a.backend_type,
         extract(epoch FROM clock_timestamp() - coalesce(a.xact_start, p.prepared))::float8 AS age
    FROM pg_locks l
    LEFT JOIN pg_stat_activity a ON a.pid = l.pid AND a.pid <> pg_backend_pid()
      AND coalesce(a.application_name, '') !~ '^foreshadow\M'
      AND (a.backend_type <> 'autovacuum worker' OR a.query LIKE '%(to prevent wraparound)')
    LEFT JOIN pg_locks t ON l.pid IS NULL AND t.pid IS NULL AND t.locktype = 'transactionid'
      AND t.virtualtransaction = l.virtualtransaction
    LEFT JOIN pg_prepared_xacts p ON p.transaction = t.transactionid
   WHERE l.locktype = 'relation' AND l.granted AND l.database = (SELECT oid FROM pg_database
     WHERE datname = current_database()))
SELECT n.nspname || '.' || c.relname, max(h.age), coalesce(max(h.age) FILTER (WHERE h.mode NOT IN ('AccessShareLock',
  'RowShareLock')), 0)
  FROM held h
  JOIN pg_class c ON c.oid = h.relation AND c.relkind IN ('r', 'p', 'm')
  JOIN pg_namespace n ON n.oid = c.relnamespace AND n.nspname NOT IN ('pg_catalog', 'information_schema')
    AND n.nspname NOT LIKE 'pg\_%'
 WHERE h.age IS NOT NULL
 GROUP BY 1
UNION ALL
SELECT '', coalesce(max(extract(epoch FROM clock_timestamp() - a.xact_start)), 0)::float8,
       (SELECT coalesce(max(age), 0) FROM held JOIN pg_class c ON c.oid = relation
         WHERE backend_type = 'client backend' AND mode ~ '^(Share|AccessExclusive)'
           AND relkind IN ('r', 'p') AND relpersistence = 'p')
  FROM pg_stat_activity a
 WHERE a.datname = current_database() AND a.backend_xmin IS NOT NULL AND coalesce(a.application_name,
   '') !~ '^foreshadow\M' AND a.pid <> pg_backend_pid() AND a.backend_type <> 'autovacuum worker'
