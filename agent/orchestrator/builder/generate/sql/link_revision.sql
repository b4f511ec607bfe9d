-- Points a row at its preferred child if it refers to none of its children. If the reference is always to the newest
-- child, it also follows new children.
UPDATE {table} t SET {reference} = own.child
FROM (
  SELECT t.{key} AS key, (array_agg(c.{child_key} ORDER BY {preferred_first}))[1] AS child
  FROM {table} t JOIN {child} c ON {owns}
  WHERE {is_newest} OR {is_new} AND t.{reference}::text NOT IN ('0', '')
  GROUP BY 1
  HAVING bool_or({is_new} OR {child_is_new}) AND (bool_or(c.{child_key} = t.{reference}) IS NOT true
    OR {is_newest} AND max({age_order}) > max({age_order}) FILTER (WHERE c.{child_key} = t.{reference}))
) own
WHERE own.key = t.{key}
