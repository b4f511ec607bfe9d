-- This database's transactions that have been idle for $1 seconds, oldest first.
SELECT json_build_object('Holders', json_agg(json_build_object('Name', pid::text, 'Database', datname,
  'Application', application_name, 'Role', quote_ident(usename), 'IdleSince', extract(epoch FROM state_change)::text,
  'Seconds', extract(epoch FROM now() - xact_start)) ORDER BY xact_start))
FROM pg_stat_activity
WHERE state LIKE 'idle in transaction%' AND datname = current_database()
  AND state_change < now() - make_interval(secs => $1) AND application_name !~ '^(pg_dump$|foreshadow)'
