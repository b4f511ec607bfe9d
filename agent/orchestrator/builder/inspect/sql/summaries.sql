-- Returns the values of 200 parents that have children, with aggregates over those children. A row whose only child is
-- itself, like a root without descendants, is left out: each of its columns would equal its own sum.
WITH p AS MATERIALIZED (
  SELECT p.ctid AS "fs$tid", p.tableoid AS "fs$rel", p.*
  FROM (SELECT * FROM (SELECT DISTINCT {reference} FROM {sample} WHERE ROW({reference}) IS NOT NULL{and_tagged}) k
    ORDER BY hashtextextended(k.*::text, 0), k.*::text LIMIT 200) k
  JOIN {parent} p ON {has_key}
  LIMIT 200 -- tells the planner how few rows these are
)
SELECT ARRAY[{values}]::float8[] FROM p JOIN {children} ON {refers} GROUP BY p."fs$rel", p."fs$tid"
HAVING bool_or((c.tableoid, c.ctid) <> (p."fs$rel", p."fs$tid")) ORDER BY p."fs$tid"
