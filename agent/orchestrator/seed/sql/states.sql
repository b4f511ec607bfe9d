-- Returns a column's transient states, the most common other state, and the seconds that rows stay in the former. A
-- state is transient if 19 in 20 of its rows are in the newest tenth of the table's history.
WITH states AS (
  SELECT t.%[1]s::text AS state, count(*) AS n,
    percentile_disc(0.95) WITHIN GROUP (ORDER BY date_part('epoch', %[4]s) - date_part('epoch', %[2]s)) AS age
  FROM %[3]s WHERE isfinite(%[2]s) AND t.%[1]s IS NOT NULL GROUP BY 1
), pending AS (
  SELECT * FROM states WHERE (SELECT count(*) FROM states) <= %[5]d AND n >= 3 AND age < (SELECT max(age) FROM states) / 10
)
SELECT ARRAY(SELECT state FROM pending ORDER BY state),
  (SELECT state FROM states WHERE state NOT IN (SELECT state FROM pending) ORDER BY n DESC, state LIMIT 1),
  (SELECT greatest(0, max(age)) FROM pending)
