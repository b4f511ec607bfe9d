-- Finds the JSON members that duplicate a column of their row. Returns the path and the column number. Members that are
-- constant across rows are ignored. The sample comes from the last rows, because small keys can match by chance.
WITH RECURSIVE s AS (
  SELECT row_number() OVER () AS r, {document}::text AS v, ARRAY[{columns}]::text[] AS own
  FROM (SELECT * FROM {sample} WHERE {document} IS NOT NULL ORDER BY t.tableoid DESC, t.ctid DESC LIMIT 200) t
), m(r, path, value) AS (
  SELECT r, '{}'::text[], v::jsonb FROM s WHERE strpos(v, '\u0000') = 0
  UNION ALL
  SELECT r, path || e.key, e.value FROM m, jsonb_each(CASE jsonb_typeof(m.value) WHEN 'object' THEN m.value ELSE '{}' END) e WHERE cardinality(path) < 3
)
SELECT DISTINCT ON (path) path, c.i::integer
FROM m JOIN s USING (r), unnest(own) WITH ORDINALITY c(own, i)
WHERE jsonb_typeof(value) IN ('number', 'string')
GROUP BY path, c.i HAVING count(DISTINCT c.own) > 1 AND avg((value #>> '{}' IS NOT DISTINCT FROM c.own)::integer) >= {threshold}
ORDER BY path, c.i
