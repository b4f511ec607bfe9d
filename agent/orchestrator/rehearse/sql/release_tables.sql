-- The rows of each table as far as they are known, and the sizes of its own file, its indexes and its long values.
SELECT n.nspname || '.' || c.relname, c.reltuples::float8, pg_relation_size(c.oid)::float8,
       pg_indexes_size(c.oid)::float8, coalesce(pg_relation_size(nullif(c.reltoastrelid, 0)), 0)::float8
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
 WHERE c.relkind IN ('r', 'm') AND c.relpersistence <> 't' AND c.reltuples BETWEEN 0 AND 1e13
   AND n.nspname NOT IN ('pg_catalog', 'pg_toast', 'information_schema')
