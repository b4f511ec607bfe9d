-- Tests whether nearly all real rows with several children refer to the newest of them.
SELECT count(*) >= {min_rows} AND (avg(is_newest::integer) >= {threshold}) IS TRUE
FROM (
  SELECT (max({age_order}) = max({age_order}) FILTER (WHERE c.{child_key} = t.{reference})) IS TRUE AS is_newest
  FROM {sample} JOIN {child} c ON {owns} WHERE NOT {is_new} AND NOT {child_is_new} GROUP BY t.{key}
  HAVING count(*) > 1) s
