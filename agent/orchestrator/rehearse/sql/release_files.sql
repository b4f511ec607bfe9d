-- The file of each table and index, its size, and the table that it belongs to. An ordinary table's includes its TOAST.
SELECT c.oid, c.relfilenode, coalesce(i.indrelid, c.oid)::regclass::text,
       coalesce(CASE WHEN c.relkind = 'i' THEN pg_relation_size(c.oid) ELSE pg_table_size(c.oid) END, 0)
  FROM pg_class c
  LEFT JOIN pg_index i ON i.indexrelid = c.oid
 WHERE c.relkind IN ('r', 'm', 'i') AND c.relfilenode <> 0 AND c.relpersistence <> 't'
   AND c.relnamespace NOT IN ('pg_catalog'::regnamespace, 'pg_toast'::regnamespace)
