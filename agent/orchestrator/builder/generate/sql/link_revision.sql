-- Points each new row that refers to none of its own children at the last of them.
UPDATE {table} t SET {reference} = own.child
FROM (
  SELECT t.{key} AS key, (array_agg(c.{child_key} ORDER BY c.{child_key} DESC))[1] AS child
  FROM {table} t JOIN {child} c ON {owns} WHERE {is_new} AND t.{reference}::text NOT IN ('0', '')
  GROUP BY 1 HAVING NOT bool_or(c.{child_key} = t.{reference})
) own
WHERE own.key = t.{key}
