-- Returns the numbers of parents, of parents with children, of children, and of children that are more than a day older
-- than their parents; then the children of kinds that should not repeat, and the repeats among them.
SELECT (SELECT count(*) FROM {parent}), count(DISTINCT parent), coalesce(sum(n), 0)::bigint, coalesce(sum(older), 0)::bigint,
  coalesce(sum(n) FILTER (WHERE kind IS NOT NULL), 0)::bigint,
  coalesce(sum(n - 1) FILTER (WHERE kind IS NOT NULL), 0)::bigint
FROM (SELECT t.{reference} AS parent, {single_kind} AS kind, count(*) AS n, count(*) FILTER (WHERE {is_older}) AS older
      FROM {child} t JOIN {parent} p ON {refers} GROUP BY 1, 2) families
