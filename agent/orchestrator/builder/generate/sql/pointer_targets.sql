-- Tests whether nearly all real rows with several children refer to the oldest of them, and whether to the newest.
SELECT count(*) >= {min_rows} AND (avg(is_oldest::integer) >= {threshold}) IS TRUE,
  count(*) >= {min_rows} AND (avg(is_newest::integer) >= {threshold}) IS TRUE
FROM (
  SELECT (array_agg(c.{child_key} = t.{reference} ORDER BY {oldest_first}))[1] IS TRUE AS is_oldest,
    (max({age_order}) = max({age_order}) FILTER (WHERE c.{child_key} = t.{reference})) IS TRUE AS is_newest
  FROM {sample} JOIN {child} c ON {owns} WHERE NOT {is_new} AND NOT {child_is_new} GROUP BY t.{key}
  HAVING count(*) > 1) s
