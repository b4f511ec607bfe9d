SELECT what, p10, p50, probability, within, because
  FROM foreshadow.latest_schema
 WHERE relation = $1
 ORDER BY probability DESC
 LIMIT 5;
