SELECT limit_kind, object, max_value, unit, p10, p50, p90
  FROM foreshadow.latest_limits
 WHERE object = $2
   AND (limit_kind = $1 OR limit_kind = 'sequence' AND $1 = 'integer_key');
