-- The ranges of the partitions of tables that are partitioned by one integer or time column, as forecast.PartitionRange.
SELECT pn.nspname || '.' || p.relname, n.nspname || '.' || c.relname, a.attname, k.timed, b.text = 'DEFAULT',
       NOT c.relispartition,
       coalesce(CASE WHEN k.timed THEN extract(epoch FROM b.lower::timestamptz)::float8 ELSE b.lower::float8 END, '-Infinity'),
       coalesce(CASE WHEN k.timed THEN extract(epoch FROM b.upper::timestamptz)::float8 ELSE b.upper::float8 END, 'Infinity')
  FROM pg_partitioned_table pt
  JOIN pg_class c ON c.oid = pt.partrelid
  JOIN pg_namespace n ON n.oid = c.relnamespace
  JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = pt.partattrs[0] AND a.atttypid IN (20, 21, 23, 1082, 1114,
    1184)
  JOIN pg_inherits i ON i.inhparent = c.oid
  JOIN pg_class p ON p.oid = i.inhrelid
  JOIN pg_namespace pn ON pn.oid = p.relnamespace
 CROSS JOIN LATERAL (SELECT a.atttypid NOT IN (20, 21, 23) AS timed) k
 CROSS JOIN LATERAL (SELECT text, substring(text FROM 'FROM \(''?([-0-9i][^'')]*)') AS lower,
                            substring(text FROM ' TO \(''?([-0-9i][^'')]*)') AS upper
                       FROM pg_get_expr(p.relpartbound, 0) text) b -- naming the partition would lock it
 WHERE pt.partstrat = 'r' AND pt.partnatts = 1 AND b.text IS NOT NULL
 ORDER BY 2, 1
