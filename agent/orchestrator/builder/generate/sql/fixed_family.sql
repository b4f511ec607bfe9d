-- Tests whether nearly all chosen parents have the same number of children, which were created together.
WITH families AS (
  SELECT count(*) AS children, (max({created}) > min({created}) + interval '1 day') IS TRUE AS is_spread
  FROM {child} t WHERE t.{reference} IS NOT NULL AND {is_chosen} GROUP BY t.{reference}
)
SELECT count(*) >= {min_rows}
  AND avg((children = (SELECT mode() WITHIN GROUP (ORDER BY children) FROM families) AND NOT is_spread)::integer) >= {threshold}
FROM families
