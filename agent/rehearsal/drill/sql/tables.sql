-- Returns the tables that store rows, with their write counts since the server started.
SELECT c.oid, c.oid::regclass::text, c.relpersistence = 'u',
  pg_stat_get_tuples_inserted(c.oid) + pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid)
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind = 'r' AND c.relpersistence <> 't' AND n.nspname NOT LIKE 'pg\_%'
  AND n.nspname NOT IN ('information_schema', 'foreshadow_drill')
ORDER BY 2
