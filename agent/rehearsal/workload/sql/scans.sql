-- The scans that this session has made, as catalog.Activity counts them: a table has those of its indexes, and a
-- partitioned table or index has those of its partitions.
SELECT format('%I.%I', nspname, owner.relname), sum(pg_stat_get_xact_numscans(c.oid))::float8
  FROM pg_catalog.pg_class c
  LEFT JOIN pg_catalog.pg_index ON indexrelid = c.oid
 CROSS JOIN LATERAL (VALUES (c.oid), (indrelid)) scanned (relation)
  JOIN pg_catalog.pg_class owner ON owner.oid = coalesce(pg_partition_root(relation), relation)
  JOIN pg_catalog.pg_namespace n ON n.oid = owner.relnamespace
 WHERE c.oid >= 16384 AND pg_stat_get_xact_numscans(c.oid) > 0
 GROUP BY 1
