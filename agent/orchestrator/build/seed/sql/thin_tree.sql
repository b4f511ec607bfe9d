-- Deletes rows of a sampled tree until it has %[5]d. The sampled rows, loaded before transaction %[6]d, are kept in
-- random order, each with its ancestors, until the limit is reached.
WITH RECURSIVE c AS (
  SELECT row_number() OVER (ORDER BY hashtextextended(c.%[1]s::text, %[4]d), c.%[1]s) AS place,
    c.%[1]s AS key, c.%[2]s AS up
  FROM %[3]s c WHERE c.xmin::text::bigint < %[6]d
  UNION
  SELECT c.place, p.%[1]s, p.%[2]s FROM c JOIN %[3]s p ON p.%[1]s = c.up
)
DELETE FROM %[3]s t USING (SELECT key, count(*) OVER (ORDER BY min(place)) AS n FROM c GROUP BY key) s
WHERE s.n > %[5]d AND t.%[1]s = s.key
