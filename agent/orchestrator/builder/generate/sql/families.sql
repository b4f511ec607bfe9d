-- The candidates of a plan, each with the number of copies of its family: the rows below one root within a period.
-- Families are rounded in the order of their sizes, so that the sum of their rows stays close to the goal. A chain of
-- more than 100 rows is not followed further.
WITH RECURSIVE edges AS (
  SELECT c.r, greatest({parents}) AS up FROM {plan} c JOIN {table} t ON {is_donor}{joins}
), members AS (
  SELECT r, r AS root, 0 AS depth FROM edges WHERE up IS NULL
  UNION ALL
  SELECT e.r, m.root, m.depth + 1 FROM members m JOIN edges e ON e.up = m.r WHERE m.depth < 100
), families AS (
  SELECT root, foreshadow_seed.rounded(weight, sum(foreshadow_seed.fraction(weight))
    OVER (ORDER BY size, week, hashint8extended(r, {seed}) ROWS UNBOUNDED PRECEDING)) AS copies
  FROM (SELECT root, count(*) AS size FROM members GROUP BY root) s JOIN {plan} c ON c.r = s.root
)
SELECT c.r, c.rel, c.tid, c.period, c.shift, c.at, least(c.week, 0) AS week, f.copies::float8 AS owned,
  {has_groups} OR c.needed OR u.up IS NOT NULL AS needed{keys}
FROM {plan} c LEFT JOIN members m ON m.r = c.r LEFT JOIN families f ON f.root = m.root
LEFT JOIN (SELECT DISTINCT up FROM edges) u ON u.up = c.r
ORDER BY c.r
