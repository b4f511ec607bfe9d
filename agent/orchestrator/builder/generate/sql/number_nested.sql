-- A row's left bound precedes all its descendants, and its right bound follows them.
WITH RECURSIVE s AS (
  SELECT {key} AS key, {reference} AS up, row_number() OVER (ORDER BY {left}, {key}) AS n FROM {table}
), r AS (
  SELECT key, ARRAY[n] AS path FROM s WHERE up IS NULL
  UNION ALL
  SELECT s.key, r.path || s.n FROM r JOIN s ON s.up = r.key
), b AS (
  SELECT key, row_number() OVER (ORDER BY path) AS n FROM (SELECT key, path FROM r UNION ALL SELECT key, path || 9223372036854775807 FROM r) e
)
UPDATE {table} t SET {left} = m.l, {right} = m.r FROM (SELECT key, min(n) AS l, max(n) AS r FROM b GROUP BY key) m
WHERE t.{key} = m.key AND (t.{left}, t.{right}) IS DISTINCT FROM (m.l, m.r)
