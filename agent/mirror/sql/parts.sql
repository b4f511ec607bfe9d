-- Relations in groups that each need at most a third of the shared lock table. An owned sequence stays with its table.
SELECT array_agg(name ORDER BY oid) FROM (
  SELECT c.oid, c.relkind, format('%I.%I', n.nspname, c.relname) AS name,
    3 * row_number() OVER (ORDER BY c.oid) / (current_setting('max_locks_per_transaction')::int8
      * (current_setting('max_connections')::int8 + current_setting('max_prepared_transactions')::int8)) AS part
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND c.relpersistence <> 't' AND c.oid >= 16384
    AND n.nspname NOT IN ('information_schema', 'foreshadow') AND n.nspname !~ '^pg_'
) c
WHERE relkind <> 'S' OR NOT EXISTS (SELECT FROM pg_depend
  WHERE classid = 'pg_class'::regclass AND objid = c.oid AND refclassid = classid AND deptype IN ('a', 'i'))
GROUP BY part ORDER BY part
