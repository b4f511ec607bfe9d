-- Deletes rows of a sampled tree until it has the given number. The sampled rows, loaded before a transaction, are kept
-- in random order, each with its ancestors, until the limit is reached.
WITH RECURSIVE c AS (
  SELECT row_number() OVER (ORDER BY hashtextextended(c.{key}::text, {seed}), c.{key}) AS place,
    c.{key} AS key, c.{reference} AS up
  FROM {table} c WHERE c.xmin::text::bigint < {xid}
  UNION
  SELECT c.place, p.{key}, p.{reference} FROM c JOIN {table} p ON p.{key} = c.up
)
DELETE FROM {table} t USING (SELECT key, count(*) OVER (ORDER BY min(place)) AS n FROM c GROUP BY key) s
WHERE s.n > {rows} AND t.{key} = s.key
