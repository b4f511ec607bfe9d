-- Which of these sessions block another session, and whether they are waiting for a lock themselves. pg_locks and
-- pg_blocking_pids stall the lock manager, so they are read only while a session waits for a table lock or a snapshot.
-- pg_blocking_pids is called only for waiters on an object that these sessions hold or await. For sessions whose wait
-- events the role may not see, pg_locks shows whether they wait.
WITH ours AS MATERIALIZED (
  SELECT pid, application_name, wait_event_type FROM pg_stat_activity
  WHERE application_name = ANY ($1) AND usename = session_user
), waiting AS MATERIALIZED (
  SELECT pid FROM pg_stat_activity
  WHERE CASE WHEN backend_type IS NULL THEN pid IN (SELECT pid FROM pg_locks WHERE NOT granted)
      ELSE wait_event_type = 'Lock' AND wait_event IN ('relation', 'virtualxid') END
    AND pid NOT IN (SELECT pid FROM ours) AND EXISTS (SELECT FROM ours)
), locks AS MATERIALIZED (
  SELECT pid, granted, locktype || coalesce(database || '/' || relation, virtualxid) AS what
  FROM pg_locks WHERE locktype IN ('relation', 'virtualxid') AND EXISTS (SELECT FROM waiting)
), blockers AS MATERIALIZED (
  SELECT DISTINCT unnest(pg_blocking_pids(pid)) AS pid FROM waiting
  WHERE pid IN (SELECT pid FROM locks WHERE NOT granted
    AND what IN (SELECT what FROM locks WHERE pid IN (SELECT pid FROM ours)))
)
SELECT application_name, coalesce(bool_or(wait_event_type = 'Lock'), false)
FROM ours JOIN blockers USING (pid) GROUP BY application_name
