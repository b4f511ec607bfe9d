-- Points each row that disagrees with the row that it refers to at a row that it would agree with.
UPDATE {table} target SET {reference} = repaired.key
FROM (
  SELECT t.tableoid AS rel, t.ctid AS tid, fitting.key FROM {table} t{joins}
  JOIN (SELECT DISTINCT ON (1) {shared} AS shared, {key} AS key FROM {parent} ORDER BY 1, 2 {order}) fitting
    ON fitting.shared = {wanted}
  WHERE {is_broken} AND {is_allowed}) repaired
WHERE target.tableoid = repaired.rel AND target.ctid = repaired.tid
