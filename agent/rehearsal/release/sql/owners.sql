-- Returns the name of each index and partition with the name of its table, or of the root of that table.
SELECT c.relname::text, t.relname::text
  FROM pg_class c
  LEFT JOIN pg_index i ON i.indexrelid = c.oid
  JOIN pg_class t ON t.oid = coalesce(pg_partition_root(coalesce(i.indrelid, c.oid)), i.indrelid)
 WHERE c.oid >= 16384 AND t.relkind <> 't' AND t.oid <> c.oid
