-- The statements of sessions are not read, because not every role may see them.
SELECT json_build_object('Holders', json_agg(json_build_object('Name', pid::text, 'Database', datname,
  'Application', application_name, 'Elsewhere', datname <> current_database(), 'XID', x, 'Writes', x = backend_xid,
  'Active', state = 'active' OR state_change > now() - interval '5 minutes', 'Age', age(x), 'Role', quote_ident(usename),
  'Seconds', extract(epoch FROM now() - xact_start)) ORDER BY pid))
FROM pg_stat_activity,
  LATERAL (SELECT CASE WHEN age(backend_xid) >= coalesce(age(backend_xmin), 0) THEN backend_xid ELSE backend_xmin END x) o
WHERE x IS NOT NULL AND usesysid IS NOT NULL AND leader_pid IS NULL AND pid <> pg_backend_pid()
  AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)
