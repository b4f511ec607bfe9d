-- Locks that sessions named $1 wait for.
SELECT l.locktype, coalesce(l.relation::regclass::text, ''), l.mode, count(*)::int,
       coalesce(extract(epoch FROM max(clock_timestamp() - l.waitstart)), 0)::float8
  FROM pg_locks l JOIN pg_stat_activity a USING (pid)
 WHERE NOT l.granted AND a.application_name = $1
 GROUP BY 1, 2, 3
