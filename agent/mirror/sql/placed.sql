-- The relations outside their database's default tablespace. $1 lists their tables; NULL means all.
SELECT c.relname::text, n.nspname::text, s.spcname::text
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_tablespace s ON s.oid = c.reltablespace
JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid
WHERE c.relkind IN ('r', 'p', 'm', 'i', 'I') AND c.relpersistence <> 't' AND n.nspname !~ '^pg_'
  AND n.nspname NOT IN ('information_schema', 'foreshadow')
  AND pg_catalog.has_table_privilege(coalesce(i.indrelid, c.oid), 'SELECT')
  AND ($1::pg_catalog.text[] IS NULL OR coalesce(i.indrelid, c.oid) = ANY ($1::pg_catalog.text[]::pg_catalog.oid[]))
ORDER BY c.oid
