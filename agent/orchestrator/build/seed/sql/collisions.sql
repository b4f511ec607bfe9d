-- Stores the numbers of the new rows whose key duplicates that of an existing row or an earlier new row.
-- Arguments: the terms' names, the terms, the staging table, the key's predicate, the table, the filter for NULLs.
DROP TABLE IF EXISTS foreshadow_seed.collisions;
CREATE UNLOGGED TABLE foreshadow_seed.collisions AS
SELECT j
FROM (SELECT j, row_number() OVER (PARTITION BY %[1]s ORDER BY j NULLS FIRST) AS nth
      FROM (SELECT "fs$j" AS j, %[2]s FROM %[3]s%[4]s UNION ALL SELECT NULL, %[2]s FROM %[5]s%[4]s) s%[6]s) s
WHERE nth > 1 AND j IS NOT NULL
