-- Tests whether a path is the parent's path, a separator and a name. Also returns the separator, and whether root paths
-- begin with it.
WITH s AS (SELECT %[1]s::text AS path, %[2]s::text AS name, %[3]s AS up FROM %[5]s ORDER BY %[4]s DESC LIMIT 5000),
c AS (
  SELECT s.path, s.name, p.%[1]s::text AS above, substr(s.path, length(p.%[1]s::text) + 1, 1) AS separator
  FROM s JOIN %[5]s p ON p.%[4]s = s.up
), m AS (SELECT mode() WITHIN GROUP (ORDER BY separator) AS separator FROM c)
SELECT count(*) > 1 AND separator ~ '^[^[:alnum:]]$' AND coalesce(avg((path = above || separator || name)::integer), 0) >= %[6]g,
  coalesce(separator, ''), coalesce((SELECT avg(starts_with(path, separator)::integer) > 0.5 FROM s WHERE up IS NULL), false)
FROM m LEFT JOIN c USING (separator) GROUP BY separator
