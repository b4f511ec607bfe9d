WITH recent AS (
  SELECT split_part(series, ':', 2) AS object,
         avg(value) FILTER (WHERE starts_with(series, 'load.time_ms:')) AS time_ms,
         avg(value) FILTER (WHERE starts_with(series, 'load.calls:')) AS calls
    FROM foreshadow.series_points
   WHERE (starts_with(series, 'load.time_ms:') OR starts_with(series, 'load.calls:')) AND at > now() - interval '24 hours'
   GROUP BY 1)
SELECT s.series, r.object, s.description, time_ms, calls, sum(time_ms) OVER () AS all_time_ms,
       time_ms / nullif(calls, 0) / 1000 AS seconds_per_call
  FROM recent r JOIN foreshadow.series s ON s.series = 'load.time_ms:' || r.object
 ORDER BY r.object = 'other', time_ms DESC NULLS LAST, s.series
 LIMIT 20;
