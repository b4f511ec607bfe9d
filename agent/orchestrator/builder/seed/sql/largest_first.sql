-- Returns the names of the tables and materialized views, largest first.
SELECT coalesce(array_agg(format('%I.%I', n.nspname, c.relname) ORDER BY c.relkind = 'p' DESC, c.relpages DESC, c.oid), '{}')
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE relkind IN ('r', 'p', 'm') AND NOT relispartition AND c.oid >= 16384
