-- Tests whether a path is the parent's path, a separator and a name. Also returns the separator, and whether root paths
-- begin with it.
WITH s AS (SELECT {path}::text AS path, {name}::text AS name, {reference} AS up FROM {table} ORDER BY {key} DESC LIMIT 5000),
c AS (
  SELECT s.path, s.name, p.{path}::text AS above, substr(s.path, length(p.{path}::text) + 1, 1) AS separator
  FROM s JOIN {table} p ON p.{key} = s.up
), m AS (SELECT mode() WITHIN GROUP (ORDER BY separator) AS separator FROM c)
SELECT count(*) > 1 AND separator ~ '^[^[:alnum:]]$' AND coalesce(avg((path = above || separator || name)::integer), 0) >= {threshold},
  coalesce(separator, ''), coalesce((SELECT avg(starts_with(path, separator)::integer) > 0.5 FROM s WHERE up IS NULL), false)
FROM m LEFT JOIN c USING (separator) GROUP BY separator
