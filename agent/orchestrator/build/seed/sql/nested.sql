-- Tests whether the source's rows lie within their parents' nested set bounds.
SELECT coalesce(bool_and(c.%[1]s > p.%[1]s AND c.%[2]s < p.%[2]s), false)
FROM %[5]s c JOIN %[5]s p ON p.%[4]s = c.%[3]s WHERE NOT %[6]s
