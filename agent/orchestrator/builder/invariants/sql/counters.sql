-- Returns the kinds and the positions of the columns that hold the highest number of each parent, each with its offset
-- from that number. A counter may be ahead for some parents, because rows get deleted.
WITH chosen AS MATERIALIZED (
  SELECT * FROM (SELECT DISTINCT {scope} FROM {sample}) t ORDER BY hashtextextended(t.*::text, 0), t.*::text LIMIT 200
), t AS MATERIALIZED (
  SELECT {scope}, max(t.{number})::bigint AS "fs$highest" FROM {table} t WHERE ({scope}) IN (TABLE chosen) GROUP BY {scope}
), compared AS (
  SELECT {kind} AS kind, c.position::integer, "fs$highest" AS highest, c.value::numeric - "fs$highest" AS distance
  FROM t JOIN {holder} p ON {on}, unnest(ARRAY[{columns}]) WITH ORDINALITY c(value, position)
)
SELECT DISTINCT ON (kind, position) kind, position, step
FROM compared, (VALUES (0), (1)) s(step) WHERE kind IS NOT NULL
GROUP BY kind, position, step
HAVING avg(((distance >= step) IS TRUE)::integer) >= {threshold} AND avg(((distance = step) IS TRUE)::integer) >= 0.5
  AND count(DISTINCT highest) FILTER (WHERE distance = step) >= 2 AND count(*) >= 3
ORDER BY kind, position, step DESC
