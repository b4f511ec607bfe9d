-- Returns the entries that a dump would have for the indexes of the partition $1: their names, kinds and statements.
WITH indexes AS (
  SELECT i.indexrelid, x.relname AS name, t.relname AS table_name, n.nspname, k.conname, k.oid AS constraint_oid
  FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid JOIN pg_class t ON t.oid = i.indrelid
    JOIN pg_namespace n ON n.oid = t.relnamespace
    LEFT JOIN pg_constraint k ON k.conindid = i.indexrelid AND k.conrelid = t.oid AND k.contype IN ('p', 'u', 'x')
  WHERE i.indrelid = $1::text::regclass
), entries AS (
  SELECT 1 AS step, nspname, coalesce(table_name || ' ' || conname, name::text) AS name,
    CASE WHEN conname IS NULL THEN 'INDEX' ELSE 'CONSTRAINT' END AS kind,
    CASE WHEN conname IS NULL THEN pg_get_indexdef(indexrelid)
      ELSE format('ALTER TABLE ONLY %s ADD CONSTRAINT %I %s', $1::text, conname, pg_get_constraintdef(constraint_oid)) END AS sql
  FROM indexes
  UNION ALL
  SELECT 2, nspname, name, 'INDEX ATTACH', format('ALTER INDEX %s ATTACH PARTITION %s', inhparent::regclass, inhrelid::regclass)
  FROM indexes JOIN pg_inherits ON inhrelid = indexrelid
)
SELECT name, kind,
  format(E'--\n-- Name: %s; Type: %s; Schema: %s; Owner: -\n--\n\n%s;\n', translate(name, E'\n\r', '  '), kind,
    translate(nspname, E'\n\r', '  '), sql)
FROM entries ORDER BY step, name
