-- Returns the numbers of chosen parents, of those with children, and of their children; then the children of kinds that
-- should not repeat, and the repeats among them.
WITH p AS MATERIALIZED (
  SELECT row_number() OVER () AS "fs$number", {key} FROM {parent} p WHERE {is_chosen}
)
SELECT (SELECT count(*) FROM p), count(DISTINCT parent), coalesce(sum(n), 0)::bigint,
  coalesce(sum(n) FILTER (WHERE kind IS NOT NULL), 0)::bigint,
  coalesce(sum(n - 1) FILTER (WHERE kind IS NOT NULL), 0)::bigint
FROM (SELECT p."fs$number" AS parent, {single_kind} AS kind, count(*) AS n
      FROM {child} t JOIN p ON {refers} GROUP BY 1, 2) families
