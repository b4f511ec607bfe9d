-- Counts a table's new row versions per second since $1, or since its history begins. The first column is NULL for
-- inserts; for updates it has a 1 for each column that changed. Only versions that begin or end in the period are sorted.
WITH v AS NOT MATERIALIZED ({versions}),
period AS (SELECT greatest(min(valid_from), $1::TIMESTAMPTZ) AS since FROM v),
changes AS (
  SELECT valid_from, since, CASE WHEN lag(valid_to_lsn) OVER w = valid_from_lsn THEN concat({changed}) END AS changed
    FROM v, period WHERE valid_from > since OR valid_to IS NOT NULL
  WINDOW w AS (PARTITION BY {key} ORDER BY valid_from_lsn))
SELECT changed, (count(*) / greatest(epoch($2::TIMESTAMPTZ) - epoch(min(since)), 1))::VARCHAR
  FROM changes WHERE valid_from > since GROUP BY changed ORDER BY changed
