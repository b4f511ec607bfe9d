-- Deletes today's rows except for a number of survivors, whose ages at the horizon are distributed like the ages today.
WITH today AS (
  SELECT {cohort_today} AS cohort, count(*) AS n FROM {table} t GROUP BY 1
), ranked AS (
  SELECT t.tableoid AS rel, t.ctid AS tid, {created} AS created, {parent_changes} AS done,
    row_number() OVER (PARTITION BY {cohort_at_horizon} ORDER BY {parent_changes}, {created} DESC, t.ctid) / today.n::float8 AS rank
  FROM {table} t LEFT JOIN today ON today.cohort = {cohort_at_horizon}{join}
)
DELETE FROM {table} t USING (SELECT rel, tid FROM ranked ORDER BY done, rank, created DESC, rel, tid OFFSET {survivors}) expired
WHERE t.tableoid = expired.rel AND t.ctid = expired.tid
