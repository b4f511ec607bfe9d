-- Sets the path of each new row to its parent's path plus its own name, from the roots down.
WITH RECURSIVE r AS (
  SELECT n.{key} AS key, coalesce(p.{path}::text || {separator}, {prefix}) || n.{name}::text AS path
  FROM {stage} n LEFT JOIN {table} p ON p.{key} = n.{reference} WHERE n.{reference} IS NULL OR p.{key} IS NOT NULL
  UNION ALL
  SELECT n.{key}, r.path || {separator} || n.{name}::text FROM r JOIN {stage} n ON n.{reference} = r.key
)
UPDATE {stage} n SET {path} = r.path::{type} FROM r WHERE r.key = n.{key}
