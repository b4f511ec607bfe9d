-- Returns the numbers of chosen parents, of those with children, of their children, and of children that are more than a
-- day older than their parents; then the children of kinds that should not repeat, and the repeats among them.
WITH p AS MATERIALIZED (
  SELECT row_number() OVER () AS "fs$number", {parent_created} AS "fs$created", {key} FROM {parent} p WHERE {is_chosen}
)
SELECT (SELECT count(*) FROM p), count(DISTINCT parent), coalesce(sum(n), 0)::bigint, coalesce(sum(older), 0)::bigint,
  coalesce(sum(n) FILTER (WHERE kind IS NOT NULL), 0)::bigint,
  coalesce(sum(n - 1) FILTER (WHERE kind IS NOT NULL), 0)::bigint
FROM (SELECT p."fs$number" AS parent, {single_kind} AS kind, count(*) AS n,
        count(*) FILTER (WHERE {created} < p."fs$created") AS older
      FROM {child} t JOIN p ON {refers} GROUP BY 1, 2) families
