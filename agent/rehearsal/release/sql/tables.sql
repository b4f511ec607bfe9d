-- Returns each table's estimated row count and the sizes of its heap, indexes and TOAST table.
SELECT n.nspname || '.' || c.relname, c.reltuples::float8, pg_relation_size(c.oid)::float8,
       pg_indexes_size(c.oid)::float8, coalesce(pg_relation_size(nullif(c.reltoastrelid, 0)), 0)::float8
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
 WHERE c.relkind IN ('r', 'm') AND c.relpersistence <> 't' AND c.reltuples BETWEEN 0 AND 1e13
   AND n.nspname NOT IN ('pg_catalog', 'pg_toast', 'information_schema')
