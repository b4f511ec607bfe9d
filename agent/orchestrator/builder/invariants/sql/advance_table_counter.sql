-- Advances the counters that stood at the highest number of a column, or beyond it if their row names the table.
UPDATE {holder} t SET {counter} = t.{counter} + matched.distance
FROM (
  SELECT p.tableoid AS rel, p.ctid AS tid, max(a.later - a.today) AS distance
  FROM {holder} p JOIN (VALUES {advanced}) a(name, today, later)
    ON p.{counter} >= a.today
      AND (lower(a.name) = ANY (ARRAY[{labels}]::text[]) OR {is_short} AND p.{counter} - a.today <= 1 AND a.today >= {min_rows})
  GROUP BY 1, 2) matched
WHERE t.tableoid = matched.rel AND t.ctid = matched.tid
