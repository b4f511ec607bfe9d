-- Joins each row with the keys of the parents that would fit it.
JOIN (SELECT {shared} AS shared, (array_agg({key} ORDER BY {key} {order}))[1:{limit}] AS keys
  FROM {table} WHERE {key} IS NOT NULL GROUP BY 1) fitting ON fitting.shared = {wanted} AND {is_allowed}
