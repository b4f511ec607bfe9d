-- Decides how many copies each candidate gets, so that the table gets %[3]d new rows.
--
-- A candidate starts with its owner's number of copies, or with the mean of the candidates that have an owner. Each
-- week is then scaled to its share of the new rows. Thinning removes needed rows last. Fractions are rounded in random
-- order, because taking every n-th row of a regular pattern would be biased.
CREATE UNLOGGED TABLE foreshadow_seed.next_plan AS
WITH based AS (
  SELECT *, CASE WHEN week < 0 THEN 0 ELSE coalesce(owned, nullif(avg(owned) OVER (PARTITION BY week), 0), 1) END AS base
  FROM (%[2]s) candidates
), weeks AS (
  SELECT week, sum(base) AS total, coalesce(sum(base) FILTER (WHERE needed), 0) AS kept,
    ('{%[4]s}'::float8[])[week + 1] AS share
  FROM based GROUP BY week HAVING sum(base) > 0
), due AS (
  SELECT *, %[3]d * share / sum(share) OVER () AS due FROM weeks
), goals AS ( -- a week whose needed rows exceed its share takes rows from the other weeks
  SELECT week, total, kept, CASE WHEN sum(kept) OVER () <= %[3]d AND sum(spare) OVER () > 0
    THEN kept + (%[3]d - sum(kept) OVER ()) * spare / sum(spare) OVER () ELSE due END AS goal
  FROM (SELECT *, CASE WHEN %[6]t AND kept >= total - 1e-6 THEN 0 ELSE greatest(0, due - kept) END AS spare FROM due) s
), weighed AS (
  SELECT b.*, coalesce(base * CASE
    WHEN kept >= total - 1e-6 OR goal >= total AND NOT %[6]t THEN goal / total
    WHEN needed THEN least(1, goal / nullif(kept, 0))
    ELSE greatest(0, goal - kept) / (total - kept) END, 0) AS weight
  FROM based b LEFT JOIN goals USING (week)
), counted AS (
  SELECT *, foreshadow_seed.rounded(weight, running) AS copies
  FROM (SELECT *, sum(foreshadow_seed.fraction(weight))
    OVER (ORDER BY week, hashint8extended(r, %[5]d) ROWS UNBOUNDED PRECEDING) AS running FROM weighed) s
)
SELECT r, rel, tid, period, shift, at, week, needed, weight, copies,
  (sum(copies::integer) OVER (ORDER BY r ROWS UNBOUNDED PRECEDING) - copies) AS before%[7]s
FROM counted;
DROP TABLE IF EXISTS foreshadow_seed.%[1]s;
ALTER TABLE foreshadow_seed.next_plan RENAME TO %[1]s
