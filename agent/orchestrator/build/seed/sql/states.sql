-- Returns the states of a column from the earliest to the latest in a row's life, and those that rows leave. Rows in
-- such a state are younger than chance explains: the mean of their age ranks is three standard errors below the middle.
-- Arguments: the column, the creation time, the rows, the most states to return.
WITH states AS (
  SELECT state, count(*) AS n, avg(age) AS age
  FROM (SELECT t.%[1]s::text AS state,
          (percent_rank() OVER by_age + cume_dist() OVER by_age) / 2 AS age
        FROM %[3]s WHERE isfinite(%[2]s) AND t.%[1]s IS NOT NULL WINDOW by_age AS (ORDER BY %[2]s DESC)) ranked
  GROUP BY state LIMIT %[4]d
)
SELECT ARRAY(SELECT state FROM states ORDER BY age, state),
  ARRAY(SELECT state FROM states WHERE n >= 3 AND age < 0.5 - least(0.45, greatest(0.03, 3 / sqrt(12 * n))) ORDER BY state)
