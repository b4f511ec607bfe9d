-- For each of some expressions, the number of rows, the fraction of NULLs and evenly spaced quantiles, from at
-- most $2 evenly spaced blocks of a table $1. In a table that is filled in order, each block gives one
-- quantile. OFFSET 0 keeps the subquery separate, so that it reads one block with a TID range scan.
WITH size AS MATERIALIZED (
  SELECT blocks, least(blocks, $2::int) AS sampled, CASE WHEN blocks > $2::int THEN $2::int - 1 ELSE 200 END AS steps
  FROM div(pg_relation_size($1::regclass), current_setting('block_size')::int) blocks
)
SELECT (count(*) * min(blocks) / min(sampled))::float8, 1 - count(value)::float8 / count(*),
  percentile_disc(ARRAY(SELECT i::float8 / steps FROM size, generate_series(0, steps) i)) WITHIN GROUP (ORDER BY value)
FROM size, generate_series(0, sampled - 1) i, div(i * (blocks - 1), greatest(sampled - 1, 1)) block,
  LATERAL (SELECT ARRAY[%[1]s] AS list FROM ONLY %[2]s t
    WHERE t.ctid >= ('(' || block.block || ',0)')::tid AND t.ctid < ('(' || block.block + 1 || ',0)')::tid OFFSET 0) s,
  unnest(list) WITH ORDINALITY u (value, position)
GROUP BY position ORDER BY position
