SELECT t.series, t.object, t.description, t.last_value AS time_ms, c.last_value AS calls,
       sum(t.last_value) OVER () AS all_time_ms, t.last_value / nullif(c.last_value, 0) / 1000 AS seconds_per_call
  FROM foreshadow.series t LEFT JOIN foreshadow.series c ON c.series = 'load.calls:' || t.object
 WHERE starts_with(t.series, 'load.time_ms:')
   AND t.last_at > (SELECT max(last_at) FROM foreshadow.series WHERE kind = 'load') - interval '1 hour'
 ORDER BY t.object = 'other', t.last_value DESC NULLS LAST, t.series
 LIMIT 20;
