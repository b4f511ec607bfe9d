-- The replica identity indexes that DROP INDEX CONCURRENTLY can drop: all but those of constraints.
SELECT coalesce(string_agg(format('%I.%I', n.nspname, c.relname), ', ' ORDER BY n.nspname, c.relname), '')
FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE i.indisreplident AND i.indisvalid AND c.relpersistence = 'p'
  AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = i.indexrelid)
