-- Tests whether nearly all values of a column occur within a single day, and many of them in several rows.
SELECT count(*) FILTER (WHERE rows > 1) >= {min_rows} AND (avg((span < '1 day')::integer) FILTER (WHERE rows > 1) >= {threshold}) IS TRUE
FROM (SELECT count(*) AS rows, max({created}) - min({created}) AS span FROM {sample}
  WHERE t.{column} IS NOT NULL AND isfinite({created}) GROUP BY t.{column}) groups
