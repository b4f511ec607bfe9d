-- Returns the name of each index and partition with the name of its table, or of the root of that table. A function is
-- returned with the tables of its triggers, or else with its own name.
SELECT c.relname::text, t.relname::text
  FROM pg_class c
  LEFT JOIN pg_index i ON i.indexrelid = c.oid
  JOIN pg_class t ON t.oid = coalesce(pg_partition_root(coalesce(i.indrelid, c.oid)), i.indrelid)
 WHERE c.oid >= 16384 AND t.relkind <> 't' AND t.oid <> c.oid
 UNION
SELECT proname::text, coalesce(relname, proname)::text
  FROM pg_proc p
  LEFT JOIN (pg_trigger JOIN pg_class t ON t.oid = tgrelid) ON tgfoid = p.oid
 WHERE p.oid >= 16384
