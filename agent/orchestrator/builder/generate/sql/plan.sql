-- Decides how many copies each candidate gets, so that the table gets the given number of new rows.
--
-- A candidate starts with its owner's number of copies, or with the mean of the candidates that have an owner. Each
-- week is then scaled to its share of the new rows. Thinning removes needed rows last. The candidates must arrive in
-- the order of r. One more pass in that order rounds the fractions and numbers the new rows.
CREATE UNLOGGED TABLE foreshadow_seed.next_{plan} AS
WITH candidates AS MATERIALIZED (
  {candidates}
), counts AS (
  SELECT week, needed, sum(owned) AS copies, count(owned) AS owned, count(*) - count(owned) AS unowned
  FROM candidates WHERE week >= 0 GROUP BY week, needed
), weeks AS (
  SELECT week, mean, sum(base) AS total, coalesce(sum(base) FILTER (WHERE needed), 0) AS kept,
    ('{{shares}}'::float8[])[week + 1] AS share
  FROM counts
  JOIN (SELECT week, coalesce(nullif(sum(copies), 0) / sum(owned), 1) AS mean FROM counts GROUP BY week) m USING (week),
    LATERAL (SELECT coalesce(copies, 0) + unowned * mean AS base) b
  GROUP BY week, mean HAVING sum(base) > 0
), due AS (
  SELECT *, {new_rows} * share / sum(share) OVER () AS due FROM weeks
), goals AS ( -- a week whose needed rows exceed its share takes rows from the other weeks
  SELECT week, mean, total, kept, CASE WHEN sum(kept) OVER () <= {new_rows} AND sum(spare) OVER () > 0
    THEN kept + ({new_rows} - sum(kept) OVER ()) * spare / sum(spare) OVER () ELSE due END AS goal
  FROM (SELECT *, CASE WHEN {fixed} AND kept >= total - 1e-6 THEN 0 ELSE greatest(0, due - kept) END AS spare FROM due) s
), factors AS ( -- arrays by week, because a join would lose the order of the candidates
  SELECT array_agg(mean ORDER BY week) AS means,
    array_agg(coalesce(even, least(1, goal / nullif(kept, 0))) ORDER BY week) AS if_needed,
    array_agg(coalesce(even, greatest(0, goal - kept) / (total - kept)) ORDER BY week) AS if_spare
  FROM generate_series(0, (SELECT max(week) FROM goals)) week LEFT JOIN (
    SELECT *, CASE WHEN goal IS NULL THEN 0
      WHEN kept >= total - 1e-6 OR goal >= total AND NOT {fixed} THEN goal / total END AS even FROM goals) g USING (week)
), weighed AS (
  SELECT *, coalesce(coalesce(owned, (SELECT means FROM factors)[week + 1]) * CASE
    WHEN needed THEN (SELECT if_needed FROM factors)[week + 1] ELSE (SELECT if_spare FROM factors)[week + 1] END, 0) AS weight
  FROM candidates OFFSET 0
), split AS ( -- sums of coarse are exact; one sum of the fractions would drift over millions of rows
  SELECT *, floor(weight + 1e-9) AS whole, floor(foreshadow_seed.fraction(weight) * 4096) / 4096 AS coarse,
    foreshadow_seed.fraction(weight) - floor(foreshadow_seed.fraction(weight) * 4096) / 4096 AS fine
  FROM weighed
), summed AS (
  SELECT *, coalesce(sum(whole) OVER w, 0) AS wholes, coalesce(sum(coarse) OVER w, 0) AS coarses,
    coalesce(sum(fine) OVER w, 0) AS fines
  FROM split WINDOW w AS (ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
), numbered AS (
  SELECT *, (wholes + foreshadow_seed.dither(coarses + fines, {seed}))::bigint AS before,
    (wholes + whole + foreshadow_seed.dither((coarses + coarse) + (fines + fine), {seed}))::bigint AS upto
  FROM summed OFFSET 0
)
SELECT r, rel, tid, period, shift, at, week, needed, weight, upto - before AS copies, before{keys} FROM numbered;
DROP TABLE IF EXISTS foreshadow_seed.{plan};
ALTER TABLE foreshadow_seed.next_{plan} RENAME TO {plan}
