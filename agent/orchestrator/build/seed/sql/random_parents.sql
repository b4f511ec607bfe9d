-- Gives the colliding rows random parents.
-- Arguments: the staging table, the referencing column, the referenced column, the parent table, the random seed,
-- the creation times of the parent p and of the row n.
WITH p AS MATERIALIZED (
  SELECT %[3]s AS key, row_number() OVER (ORDER BY %[3]s) - 1 AS i, %[6]s AS created
  FROM %[4]s p WHERE %[3]s IS NOT NULL),
c AS MATERIALIZED (
  SELECT j, (hashint8extended(j, %[5]d) & 9223372036854775807) %% greatest(1, (SELECT count(*) FROM p)) AS i
  FROM foreshadow_seed.collisions)
UPDATE %[1]s n SET %[2]s = p.key FROM c JOIN p ON p.i = c.i WHERE n."fs$j" = c.j AND (p.created > %[7]s) IS NOT TRUE
