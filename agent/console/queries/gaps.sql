SELECT reason
  FROM foreshadow.capture_gaps
 WHERE relation IS NULL AND noticed_at > now() - interval '1 day'
 ORDER BY noticed_at DESC
 LIMIT 1;
