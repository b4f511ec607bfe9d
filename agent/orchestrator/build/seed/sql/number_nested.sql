-- A row's left bound precedes all its descendants, and its right bound follows them.
WITH RECURSIVE s AS (
  SELECT %[4]s AS key, %[3]s AS up, row_number() OVER (ORDER BY %[1]s, %[4]s) AS n FROM %[5]s
), r AS (
  SELECT key, ARRAY[n] AS path FROM s WHERE up IS NULL
  UNION ALL
  SELECT s.key, r.path || s.n FROM r JOIN s ON s.up = r.key
), b AS (
  SELECT key, row_number() OVER (ORDER BY path) AS n FROM (SELECT key, path FROM r UNION ALL SELECT key, path || 9223372036854775807 FROM r) e
)
UPDATE %[5]s t SET %[1]s = m.l, %[2]s = m.r FROM (SELECT key, min(n) AS l, max(n) AS r FROM b GROUP BY key) m
WHERE t.%[4]s = m.key AND (t.%[1]s, t.%[2]s) IS DISTINCT FROM (m.l, m.r)
