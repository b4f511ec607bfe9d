-- Returns the planner's sizes of the tables $1, given as schema.name, and of their partitions and indexes.
SELECT c.oid, c.relfilenode, c.oid::regclass::text, c.relkind = 'r', c.relpages, c.relallvisible, c.reltuples
  FROM pg_class c
  LEFT JOIN pg_index i ON i.indexrelid = c.oid
  JOIN pg_class t ON t.oid = coalesce(pg_partition_root(coalesce(i.indrelid, c.oid)), i.indrelid, c.oid)
  JOIN pg_namespace n ON n.oid = t.relnamespace
 WHERE c.relkind IN ('r', 'i') AND n.nspname || '.' || t.relname = ANY ($1::text[])
