-- Returns the values of 200 parents that have children, with aggregates over those children. A row whose only child is
-- itself, like a root without descendants, is left out: each of its columns would equal its own sum.
WITH p AS MATERIALIZED (
  SELECT p.ctid AS "fs$tid", p.tableoid AS "fs$rel", p.*
  FROM (SELECT * FROM (SELECT DISTINCT %[1]s FROM %[2]s WHERE ROW(%[1]s) IS NOT NULL%[3]s) k
    ORDER BY hashtextextended(k.*::text, 0), k.*::text LIMIT 200) k
  JOIN %[4]s p ON %[5]s
)
SELECT ARRAY[%[8]s]::float8[] FROM p JOIN %[6]s ON %[7]s GROUP BY p."fs$rel", p."fs$tid"
HAVING bool_or((c.tableoid, c.ctid) <> (p."fs$rel", p."fs$tid")) ORDER BY p."fs$tid"
