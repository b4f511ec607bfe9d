-- The sessions that have altered one of these publications and keep it locked until they commit.
SELECT a.pid::int8, extract(epoch FROM clock_timestamp() - a.xact_start)::int8
FROM pg_locks l JOIN pg_publication p ON p.oid = l.objid JOIN pg_database d ON d.oid = l.database
JOIN pg_stat_activity a ON a.pid = l.pid
WHERE l.locktype = 'object' AND l.classid = 'pg_publication'::regclass AND l.granted AND l.mode = 'AccessExclusiveLock'
  AND p.pubname = ANY ($1) AND d.datname = current_database() AND a.xact_start IS NOT NULL
