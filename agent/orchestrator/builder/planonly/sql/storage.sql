-- Returns each table, its indexes and its TOAST table. pg_nextoid supplies unused numbers for the new files.
WITH tables AS (
  SELECT c.oid, n.nspname, c.relname, c.reltoastrelid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE c.relkind IN ('r', 'm', 'p') AND c.relpersistence <> 't'
     AND n.nspname <> 'information_schema' AND n.nspname NOT LIKE 'pg\_%'
), relations AS (
  SELECT oid, nspname, relname, '' AS index, false AS toast FROM tables
  UNION ALL SELECT reltoastrelid, nspname, relname, '', true FROM tables WHERE reltoastrelid <> 0
  UNION ALL SELECT i.indexrelid, t.nspname, t.relname, c.relname, false
    FROM tables t JOIN pg_index i ON i.indrelid = t.oid JOIN pg_class c ON c.oid = i.indexrelid
)
SELECT r.oid, r.nspname, r.relname, r.index, r.toast, coalesce(m.amname, ''), coalesce(pg_relation_filepath(r.oid), ''),
       CASE WHEN c.relfilenode = 0 THEN 0 ELSE pg_nextoid('pg_class', 'oid', 'pg_class_oid_index') END
  FROM relations r JOIN pg_class c ON c.oid = r.oid LEFT JOIN pg_am m ON m.oid = c.relam
