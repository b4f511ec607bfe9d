-- Stores the numbers of the new rows whose key duplicates that of an existing row or an earlier new row.
DROP TABLE IF EXISTS {stage}_collisions;
CREATE UNLOGGED TABLE {stage}_collisions AS
WITH new_keys AS (SELECT "fs$j" AS j, {terms} FROM {stage}{where_predicate})
SELECT j
FROM (
  SELECT j, row_number() OVER (PARTITION BY {names} ORDER BY j NULLS FIRST) AS nth
  FROM (
    TABLE new_keys
    UNION ALL
    SELECT NULL, * FROM (SELECT {terms} FROM {table}{where_predicate}) old_keys{where_is_new_key}) s{where_not_null}) s
WHERE nth > 1 AND j IS NOT NULL
