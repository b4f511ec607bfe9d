-- Returns statements that remove the lower bound of the first range partition, at each level without a default partition.
-- A new partition would lack the dump's indexes and privileges.
SELECT coalesce(string_agg(format('ALTER TABLE %s DETACH PARTITION %s; ALTER TABLE %1$s ATTACH PARTITION %2$s %3$s;',
  parentrelid, relid, regexp_replace(bound, '\(.*?\)', '(MINVALUE)')), ''), '')
FROM (
  SELECT DISTINCT ON (parentrelid) parentrelid, relid, bound
  FROM pg_partition_tree({table}) JOIN pg_class c ON c.oid = relid JOIN pg_partitioned_table ON partrelid = parentrelid
    JOIN pg_attribute ON attrelid = partrelid AND attnum = partattrs[0], pg_get_expr(relpartbound, c.oid) bound
  WHERE partstrat = 'r' AND partnatts = 1 AND partdefid = 0 AND attname IN ({time_columns})
  ORDER BY parentrelid, strpos(bound, 'MINVALUE') = 0, bound COLLATE "C"
) earliest
