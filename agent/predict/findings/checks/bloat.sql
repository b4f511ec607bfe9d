-- The sizes of large tables and B-tree indexes, and what their rows need by the mean widths of the columns. With its
-- pointer, header and padding, a row takes about 32 bytes more, and an index entry 16. An expression has statistics
-- under the name of its index. Relations with a column of unknown width are omitted, as are the locked tables $1.
-- A B-tree stores a repeated value once, and about 7 bytes for each row, if its type and collation allow that.
, large AS MATERIALIZED (
  SELECT c.*, t.oid AS table_oid, t.relname AS table_name, t.label AS table_label, i.indkey,
    greatest(c.reltuples, CASE WHEN i.indpred IS NULL THEN pg_stat_get_live_tuples(t.oid) END) AS rows,
    coalesce(substring(c.reloptions::text FROM 'fillfactor=(\d+)')::int, 90) / 100.0 AS fill, block
  FROM relations c LEFT JOIN pg_index i ON i.indexrelid = c.oid JOIN relations t ON t.oid = coalesce(i.indrelid, c.oid)
  JOIN pg_am am ON am.oid = c.relam, CAST(current_setting('block_size') AS float8) block
  WHERE c.relpages * block >= 32 << 20 AND c.reltuples >= 0 AND t.oid <> ALL ($1::oid[])
    AND (amname = 'heap' OR amname = 'btree' AND indisvalid AND NOT indisexclusion)
)
SELECT json_build_object('Table', table_oid::bigint, 'Object', label, 'Name', c.oid::regclass, 'On', table_oid::regclass,
  'TableLabel', table_label,
  'Index', relkind = 'i', 'Rows', rows, 'Bytes', relpages * block,
  'Needed', rows * CASE WHEN relkind <> 'i' THEN width + 32 WHEN repeats THEN 7 ELSE width + 16 END / fill,
  'ToastBytes', pg_relation_size(nullif(reltoastrelid, 0)), 'DatabaseBytes', (SELECT sum(relpages) FROM pg_class) * block)
FROM large c, LATERAL (
  SELECT sum(width) AS width, count(*) = 1 AND concat(reloptions) !~ 'deduplicate_items'
    AND bool_and(n_distinct BETWEEN 1 AND rows / 100 AND width <= 64 AND collisdeterministic IS NOT FALSE
      AND (typtype = 'e' OR typname IN ('bool', 'int2', 'int4', 'int8', 'text', 'varchar', 'date', 'uuid'))) AS repeats
  FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid LEFT JOIN pg_collation o ON o.oid = a.attcollation
  LEFT JOIN pg_attribute source ON source.attrelid = table_oid AND source.attnum = indkey[a.attnum - 1]
  LEFT JOIN LATERAL (SELECT avg_width * CASE relkind WHEN 'i' THEN 1 ELSE 1 - null_frac END AS width, n_distinct
    FROM pg_stats s
    WHERE schemaname = nspname AND tablename = CASE WHEN source.attname IS NULL THEN relname ELSE table_name END
      AND s.attname = coalesce(source.attname, a.attname) AND NOT inherited LIMIT 1) s ON true
  WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped HAVING count(*) = count(width)) columns
ORDER BY relpages DESC
