-- The tables that the sampler measures, and whether the role can read their rows.
SELECT c.oid, n.nspname, c.relname, pn.nspname || '.' || p.relname, c.relispartition,
  has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') AND NOT row_security_active(c.oid)
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
JOIN pg_class p ON p.oid = coalesce(pg_partition_root(c.oid), c.oid) JOIN pg_namespace pn ON pn.oid = p.relnamespace
WHERE c.relkind = 'r' AND c.relpersistence = 'p' AND n.nspname <> 'information_schema' AND n.nspname NOT LIKE 'pg\_%'
