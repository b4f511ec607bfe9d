SELECT series
  FROM foreshadow.series
 WHERE starts_with(series, 'load.time_ms:') AND last_at > now() - interval '1 day'
 LIMIT 1;
