-- Sets the path of each new row to its parent's path plus its own name, from the roots down.
WITH RECURSIVE r AS (
  SELECT n.%[4]s AS key, coalesce(p.%[1]s::text || %[7]s, %[8]s) || n.%[2]s::text AS path
  FROM %[6]s n LEFT JOIN %[5]s p ON p.%[4]s = n.%[3]s WHERE n.%[3]s IS NULL OR p.%[4]s IS NOT NULL
  UNION ALL
  SELECT n.%[4]s, r.path || %[7]s || n.%[2]s::text FROM r JOIN %[6]s n ON n.%[3]s = r.key
)
UPDATE %[6]s n SET %[1]s = r.path::%[9]s FROM r WHERE r.key = n.%[4]s
