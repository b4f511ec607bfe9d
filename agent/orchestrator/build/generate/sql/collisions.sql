-- Stores the numbers of the new rows whose key duplicates that of an existing row or an earlier new row.
DROP TABLE IF EXISTS {stage}_collisions;
CREATE UNLOGGED TABLE {stage}_collisions AS
SELECT j
FROM (SELECT j, row_number() OVER (PARTITION BY {names} ORDER BY j NULLS FIRST) AS nth
      FROM (SELECT "fs$j" AS j, {terms} FROM {stage}{where_predicate} UNION ALL SELECT NULL, {terms} FROM {table}{where_predicate}) s{where_not_null}) s
WHERE nth > 1 AND j IS NOT NULL
