-- Returns the partitions of the table $1 that the retention $2 removes between the times $3 and $4: the root table, the
-- label, the name as SQL, the labels of its tree, and whether it has rows and is the next to expire.
SELECT (SELECT n.nspname || '.' || r.relname FROM pg_class r JOIN pg_namespace n ON n.oid = r.relnamespace
    WHERE r.oid = pg_partition_root(c.oid)),
  n.nspname || '.' || c.relname, format('%I.%I', n.nspname, c.relname),
  ARRAY(SELECT s.nspname || '.' || r.relname FROM pg_partition_tree(c.oid) JOIN pg_class r ON r.oid = relid
    JOIN pg_namespace s ON s.oid = r.relnamespace),
  starts <= $3::timestamptz - $2::text::interval AND (SELECT sum(pg_relation_size(relid)) > 0 FROM pg_partition_tree(c.oid))
FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid JOIN pg_namespace n ON n.oid = c.relnamespace,
  regexp_match(pg_get_expr(c.relpartbound, 0), '^FOR VALUES FROM \(''([^'']+)''\) TO \(''([^'']+)''\)$') bounds,
  CAST(bounds[1] AS timestamptz) starts, CAST(bounds[2] AS timestamptz) ends
WHERE i.inhparent = to_regclass($1::text) AND ends <= $4::timestamptz - $2::text::interval
ORDER BY ends
