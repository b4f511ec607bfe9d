-- Returns the kinds of children that at least a fifth of the parents have, and those of them that nearly no parent has
-- twice. For rarer kinds, that could be chance.
-- Arguments: the kind, the reference, the children, one in how many parents to read, the number of parents, the share
-- that means "nearly all".
SELECT coalesce(array_agg(kind ORDER BY kind), '{}'), coalesce(array_agg(kind ORDER BY kind) FILTER (WHERE once), '{}')
FROM (
  SELECT kind, avg((n = 1)::integer) >= %[6]g AS once
  FROM (SELECT %[1]s AS kind, count(*) AS n FROM %[3]s t WHERE hashtext(t.%[2]s::text) %% %[4]d = 0 GROUP BY 1, t.%[2]s) s
  WHERE kind IS NOT NULL GROUP BY kind HAVING count(*) >= 20 AND 5 * count(*) * %[4]d >= %[5]d
  ORDER BY count(*) DESC, kind LIMIT 10
) common
