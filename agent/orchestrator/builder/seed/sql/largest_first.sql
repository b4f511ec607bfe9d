-- Returns the quoted names of the tables and materialized views, largest first, and their labels.
SELECT coalesce(array_agg(format('%I.%I', nspname, relname)), '{}'), coalesce(array_agg(nspname || '.' || relname), '{}')
FROM (
  SELECT n.nspname, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE relkind IN ('r', 'p', 'm') AND NOT relispartition AND c.oid >= 16384
  ORDER BY c.relkind = 'p' DESC, c.relpages DESC, c.oid) tables
