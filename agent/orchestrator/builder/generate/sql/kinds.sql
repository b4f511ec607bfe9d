-- Returns the kinds of children that at least a fifth of the parents have, and those of them that nearly no parent has
-- twice. For rarer kinds, that could be chance. Of a large table, only a share of the parents is read.
SELECT coalesce(array_agg(kind ORDER BY kind), '{}'), coalesce(array_agg(kind ORDER BY kind) FILTER (WHERE once), '{}')
FROM (
  SELECT kind, avg((n = 1)::integer) >= {threshold} AS once
  FROM (SELECT {kind} AS kind, count(*) AS n FROM {child} t WHERE {is_chosen} GROUP BY 1, t.{reference}) s
  WHERE kind IS NOT NULL GROUP BY kind HAVING count(*) >= 20 AND 5 * count(*) * {one_in} >= {parents}
  ORDER BY count(*) DESC, kind LIMIT 10
) common
