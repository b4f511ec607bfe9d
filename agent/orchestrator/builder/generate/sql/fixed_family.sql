-- Tests whether nearly all children of the chosen parents are in families of one size, which were created together.
WITH families AS (
  SELECT count(*) AS children, (max({created}) > min({created}) + interval '1 day') IS TRUE AS is_spread
  FROM {child} t WHERE t.{reference} IS NOT NULL AND {is_chosen} GROUP BY t.{reference}
), usual AS (SELECT mode() WITHIN GROUP (ORDER BY children) AS size FROM families)
SELECT count(*) >= {min_rows}
  AND (sum(children) FILTER (WHERE children = (TABLE usual) AND NOT is_spread) >= {threshold} * sum(children)) IS TRUE
FROM families
