-- Deletes today's rows except for a number of survivors, whose ages at the horizon are distributed like the ages today.
-- Arguments: the table, a row's cohort today and at the horizon, the creation time, a join and a condition that finds
-- the rows whose parents change, and the number of survivors.
WITH today AS (
  SELECT %[2]s AS cohort, count(*) AS n FROM %[1]s t GROUP BY 1
), ranked AS (
  SELECT t.tableoid AS rel, t.ctid AS tid, %[4]s AS created, %[6]s AS done,
    row_number() OVER (PARTITION BY %[3]s ORDER BY %[6]s, %[4]s DESC, t.ctid) / today.n::float8 AS rank
  FROM %[1]s t LEFT JOIN today ON today.cohort = %[3]s%[5]s
)
DELETE FROM %[1]s t USING (SELECT rel, tid FROM ranked ORDER BY done, rank, created DESC, rel, tid OFFSET %[7]d) expired
WHERE t.tableoid = expired.rel AND t.ctid = expired.tid
