-- Tests whether the source's rows lie within their parents' nested set bounds.
SELECT coalesce(bool_and(c.{left} > p.{left} AND c.{right} < p.{right}), false)
FROM {table} c JOIN {table} p ON p.{key} = c.{reference} WHERE NOT {is_new}
