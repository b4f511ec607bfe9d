-- The start of a query. "edges" lists each column that references another column, through a foreign key or by its
-- name, as order_id references orders.id. Partitions are replaced by their partitioned tables.
WITH RECURSIVE tables AS (
  SELECT c.oid, c.relnamespace, n.nspname || '.' || c.relname AS label, lower(replace(c.relname, '_', '')) AS word
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND n.nspname <> 'information_schema'
    AND n.nspname NOT LIKE 'pg\_%'
), nouns AS MATERIALIZED (
  SELECT t.oid, t.relnamespace, a.attname, a.atttypid,
    unnest(ARRAY[noun, noun || 's', noun || 'es', left(noun, -1) || 'ies']) AS word
  FROM tables t JOIN pg_attribute a ON a.attrelid = t.oid AND a.atttypid IN (21, 23) AND a.attname ~ '.(_id|Id|ID)$',
    lower(replace(left(a.attname, -2), '_', '')) noun
  WHERE NOT EXISTS (SELECT FROM pg_constraint WHERE contype = 'f' AND conrelid = t.oid AND a.attnum = ANY (conkey))
), edges (child, child_column, child_type, parent, parent_column, parent_type, guessed) AS MATERIALIZED (
  SELECT coalesce(pg_partition_root(k.conrelid), k.conrelid)::oid, c.attname, c.atttypid,
    coalesce(pg_partition_root(k.confrelid), k.confrelid)::oid, p.attname, p.atttypid, false
  FROM pg_constraint k CROSS JOIN unnest(k.conkey, k.confkey) u (child, parent)
  JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.child
  JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.parent
  WHERE k.contype = 'f' AND k.conparentid = 0
  UNION
  SELECT c.oid, c.attname, c.atttypid, t.oid, p.attname, p.atttypid, true
  FROM nouns c JOIN tables t USING (relnamespace, word)
  JOIN pg_attribute p ON p.attrelid = t.oid AND p.attname = 'id' AND p.atttypid IN (20, 21, 23)
), maxima (type, max) AS (VALUES (21::oid, 32767::float8), (23, 2147483647), (20, 9223372036854775807))
