-- Returns the numbers of parents, of parents with children, of children, and of children that are more than a day older
-- than their parents; then the children of kinds that should not repeat, and the repeats among them.
-- Arguments: the parent table, the child table, the join, the reference, the condition "older", the kind if it should
-- not repeat.
SELECT (SELECT count(*) FROM %[1]s), count(DISTINCT parent), coalesce(sum(n), 0)::bigint, coalesce(sum(older), 0)::bigint,
  coalesce(sum(n) FILTER (WHERE kind IS NOT NULL), 0)::bigint,
  coalesce(sum(n - 1) FILTER (WHERE kind IS NOT NULL), 0)::bigint
FROM (SELECT t.%[4]s AS parent, %[6]s AS kind, count(*) AS n, count(*) FILTER (WHERE %[5]s) AS older
      FROM %[2]s t JOIN %[1]s p ON %[3]s GROUP BY 1, 2) families
