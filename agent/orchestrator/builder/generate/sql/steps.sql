-- Returns the step length of a path (0 if it has none) and the number of the highest last step.
WITH r AS (
  SELECT {path}::text AS path, length({path})::numeric / nullif(depth, 0) AS step FROM {table}
), s AS (
  SELECT CASE WHEN count(*) > 1 AND count(step) = count(*) AND min(step) = max(step) AND min(step) = floor(min(step))
                AND min(step) BETWEEN 1 AND 9 AND bool_and(path ~ '^[0-9A-Z]+$') THEN min(step)::integer ELSE 0 END AS step
  FROM r
), m AS (
  SELECT step, (SELECT max(right(r.path, s.step) COLLATE "C") FROM r) AS last FROM s
)
SELECT step, (SELECT coalesce(sum(digit * 36::bigint ^ (step - i)), 0)::bigint FROM generate_series(1, step) i,
    LATERAL (SELECT strpos('0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ', substr(last, i, 1)) - 1 AS digit) d)
FROM m
