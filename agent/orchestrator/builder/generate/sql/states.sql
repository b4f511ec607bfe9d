-- Returns the states of a column from the earliest to the latest in a row's life, and those that rows leave. Rows in
-- such a state are younger than chance explains: the mean of their age ranks is three standard errors below the middle.
WITH states AS (
  SELECT state, count(*) AS n, avg(age) AS age
  FROM (SELECT t.{column}::text AS state,
          (percent_rank() OVER by_age + cume_dist() OVER by_age) / 2 AS age
        FROM {sample} WHERE isfinite({created}) AND t.{column} IS NOT NULL WINDOW by_age AS (ORDER BY {created} DESC)) ranked
  GROUP BY state LIMIT {limit}
)
SELECT ARRAY(SELECT state FROM states ORDER BY age, state),
  ARRAY(SELECT state FROM states WHERE n >= 3 AND age < 0.5 - least(0.45, greatest(0.03, 3 / sqrt(12 * n))) ORDER BY state)
