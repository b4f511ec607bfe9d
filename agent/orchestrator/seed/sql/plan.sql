-- Decides how many copies each candidate gets, so that the table gets %[3]d new rows.
--
-- A candidate starts with its owner's number of copies, or with the mean of the candidates that have an owner. Each
-- week is then scaled to its share of the new rows. Thinning removes needed rows last. One pass in row order rounds
-- the fractions and numbers the new rows, because sorting the candidates is the main cost.
CREATE UNLOGGED TABLE foreshadow_seed.next_plan AS
WITH candidates AS (
  %[2]s
), counts AS (
  SELECT week, needed, sum(owned) AS copies, count(owned) AS owned, count(*) - count(owned) AS unowned
  FROM candidates WHERE week >= 0 GROUP BY week, needed
), weeks AS (
  SELECT week, mean, sum(base) AS total, coalesce(sum(base) FILTER (WHERE needed), 0) AS kept,
    ('{%[4]s}'::float8[])[week + 1] AS share
  FROM counts
  JOIN (SELECT week, coalesce(nullif(sum(copies), 0) / sum(owned), 1) AS mean FROM counts GROUP BY week) m USING (week),
    LATERAL (SELECT coalesce(copies, 0) + unowned * mean AS base) b
  GROUP BY week, mean HAVING sum(base) > 0
), due AS (
  SELECT *, %[3]d * share / sum(share) OVER () AS due FROM weeks
), goals AS ( -- a week whose needed rows exceed its share takes rows from the other weeks
  SELECT week, mean, total, kept, CASE WHEN sum(kept) OVER () <= %[3]d AND sum(spare) OVER () > 0
    THEN kept + (%[3]d - sum(kept) OVER ()) * spare / sum(spare) OVER () ELSE due END AS goal
  FROM (SELECT *, CASE WHEN %[6]t AND kept >= total - 1e-6 THEN 0 ELSE greatest(0, due - kept) END AS spare FROM due) s
), weighed AS (
  SELECT c.*, coalesce(coalesce(owned, mean) * CASE
    WHEN goal IS NULL THEN 0
    WHEN kept >= total - 1e-6 OR goal >= total AND NOT %[6]t THEN goal / total
    WHEN needed THEN least(1, goal / nullif(kept, 0))
    ELSE greatest(0, goal - kept) / (total - kept) END, 0) AS weight
  FROM candidates c LEFT JOIN goals USING (week) OFFSET 0
), summed AS (
  SELECT *, sum(floor(weight + 1e-9)) OVER w AS whole, sum(foreshadow_seed.fraction(weight)) OVER w AS fractions
  FROM weighed WINDOW w AS (ORDER BY r ROWS UNBOUNDED PRECEDING)
), rounded AS (
  SELECT *, (whole + foreshadow_seed.dither(fractions, %[5]d))::bigint AS upto FROM summed
), numbered AS (
  SELECT *, lag(upto, 1, 0::bigint) OVER (ORDER BY r) AS before FROM rounded
)
SELECT r, rel, tid, period, shift, at, week, needed, weight, upto - before AS copies, before%[7]s FROM numbered;
DROP TABLE IF EXISTS foreshadow_seed.%[1]s;
ALTER TABLE foreshadow_seed.next_plan RENAME TO %[1]s
