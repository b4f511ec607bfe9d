-- The indexes that pg_dump leaves out: those that a failed CREATE INDEX CONCURRENTLY or REINDEX CONCURRENTLY has left
-- behind, and those that are being built. $1 are their tables, NULL for all.
SELECT c.relname::text, n.nspname::text, c.oid::text, c.relfilenode::text, pg_catalog.pg_get_indexdef(c.oid), i.indisready
FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid
JOIN pg_catalog.pg_class t ON t.oid = i.indrelid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE (t.relkind IN ('r', 'm') AND NOT i.indisvalid OR NOT i.indisready) AND i.indislive AND t.relpersistence <> 't'
  AND n.nspname !~ '^pg_' AND n.nspname <> 'foreshadow' AND pg_catalog.has_table_privilege(t.oid, 'SELECT')
  AND ($1::pg_catalog.text[] IS NULL OR t.oid = ANY ($1::pg_catalog.text[]::pg_catalog.oid[]))
ORDER BY c.oid
