-- Returns the file, size and owning table of each table and index. A table's size includes its TOAST table.
SELECT c.oid, c.relfilenode, coalesce(i.indrelid, c.oid)::regclass::text,
       coalesce(CASE WHEN c.relkind = 'i' THEN pg_relation_size(c.oid) ELSE pg_table_size(c.oid) END, 0)
  FROM pg_class c
  LEFT JOIN pg_index i ON i.indexrelid = c.oid
 WHERE c.relkind IN ('r', 'm', 'i') AND c.relfilenode <> 0 AND c.relpersistence <> 't'
   AND c.relnamespace NOT IN ('pg_catalog'::regnamespace, 'pg_toast'::regnamespace)
