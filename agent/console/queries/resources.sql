SELECT limit_kind, object, current_value, max_value, unit
  FROM foreshadow.latest_limits
 WHERE limit_kind IN ('cpu', 'memory', 'disk', 'connections') AND current_value IS NOT NULL AND max_value > 0
 ORDER BY limit_kind, object;
