-- The sessions whose transactions the creation of a slot is waiting for; 0 is a prepared transaction.
SELECT p.pid::int8, b.xact_start
FROM pg_stat_activity w CROSS JOIN unnest(pg_blocking_pids(w.pid)) p (pid) LEFT JOIN pg_stat_activity b ON b.pid = p.pid
WHERE w.application_name LIKE $1 || ' %' AND w.datname = current_database()
ORDER BY b.xact_start LIMIT 1
