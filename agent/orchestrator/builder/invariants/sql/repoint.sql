-- Points each row that disagrees with the row that it refers to at a row that it would agree with.
UPDATE {table} t SET {reference} = fitting.key
FROM {related} p, (SELECT DISTINCT ON (1) {other} AS shared, {key} AS key FROM {related} ORDER BY 1, 2 {order}) fitting
WHERE {on} AND {is_broken} AND fitting.shared = t.{column} AND {is_allowed}
