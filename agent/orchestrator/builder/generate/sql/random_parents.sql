-- Gives the colliding rows random parents.
WITH p AS MATERIALIZED (
  SELECT {key} AS key, row_number() OVER (ORDER BY {key}) - 1 AS i, {parent_created} AS created
  FROM {parent} p WHERE {key} IS NOT NULL AND {is_offered}),
c AS MATERIALIZED (
  SELECT j, (hashint8extended(j, {seed}) & 9223372036854775807) % greatest(1, (SELECT count(*) FROM p)) AS i
  FROM {stage}_collisions)
UPDATE {stage} n SET {reference} = p.key FROM c JOIN p ON p.i = c.i WHERE n."fs$j" = c.j AND (p.created > {row_created}) IS NOT TRUE
