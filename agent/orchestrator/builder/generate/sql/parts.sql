-- Tests whether nearly all chosen rows were created together with a holder, and have no other. Several holders count as one if
-- they have the same owner, and most rows were created together with their owners.
WITH p AS MATERIALIZED (SELECT * FROM {part} p WHERE {is_chosen}), held (key, holder, with_holder, owner, with_owner) AS ({holders})
SELECT count(*) > 0 AND count(*) >= {threshold} * (SELECT count(*) FROM p)
FROM (
  SELECT FROM held GROUP BY key
  HAVING bool_or(with_holder OR with_owner) AND (min(holder) = max(holder)
    OR min(owner::text) = max(owner::text) AND (SELECT avg(with_owner::integer) > 0.5 FROM held))) parts
