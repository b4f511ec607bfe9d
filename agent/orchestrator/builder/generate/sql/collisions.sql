-- Stores the numbers of the new rows whose key duplicates that of an existing row or an earlier new row. Only rows with
-- the key of a suspect are sorted.
CREATE UNLOGGED TABLE {stage}_found AS
WITH new_keys AS NOT MATERIALIZED (SELECT "fs$j" AS j, {terms} FROM {stage}{where_predicate}),
suspects AS MATERIALIZED (SELECT * FROM new_keys{where_is_suspect})
SELECT j
FROM (
  SELECT j, row_number() OVER (PARTITION BY {names} ORDER BY j NULLS FIRST) AS nth
  FROM (TABLE new_keys UNION ALL SELECT NULL, {terms} FROM {table}{where_predicate}) all_keys{where_has_suspect_key}) s
WHERE nth > 1 AND j IS NOT NULL;
DROP TABLE IF EXISTS {stage}_collisions;
CREATE UNLOGGED TABLE {stage}_collisions AS TABLE {stage}_found;
DROP TABLE {stage}_found
