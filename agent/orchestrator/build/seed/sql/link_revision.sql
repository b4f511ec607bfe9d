-- Points each new row that refers to none of its own children at the last of them. Arguments: the table, its reference,
-- the child table, its key, the table's key, and the conditions that t owns c and that t is new.
UPDATE %[1]s t SET %[2]s = own.child
FROM (
  SELECT t.%[5]s AS key, (array_agg(c.%[4]s ORDER BY c.%[4]s DESC))[1] AS child
  FROM %[1]s t JOIN %[3]s c ON %[6]s WHERE %[7]s AND t.%[2]s::text NOT IN ('0', '')
  GROUP BY 1 HAVING NOT bool_or(c.%[4]s = t.%[2]s)
) own
WHERE own.key = t.%[5]s
