SELECT limit_kind, object, current_value, max_value, unit, p10, p50, p90, note
  FROM foreshadow.latest_limits
 WHERE object = $1 OR starts_with(object, $1 || '.')
 ORDER BY p10 NULLS LAST, p50 NULLS LAST, object
 LIMIT 20;
