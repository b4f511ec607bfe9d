-- The objects that match the patterns and earlier matches in $1, by name or number, and those that show their values.
-- Attribute number 0 stands for a whole table.
WITH RECURSIVE wanted (rule, schema_id, nspname, relid, relname, attnum, attname) AS (
  SELECT * FROM json_to_recordset($1::text::json)
    AS w ("Rule" text, "SchemaID" text, "Schema" name, "OID" oid, "Table" name, "Number" int2, "Column" name)
), schemas AS ( -- pg_upgrade keeps the OIDs of tables, but not of schemas
  SELECT n.oid, nspname, concat_ws('/', current_setting('server_version_num')::int / 10000, d.oid, n.oid) AS id
  FROM pg_namespace n JOIN pg_database d ON datname = current_database()
  WHERE nspname !~ '^pg_' AND nspname NOT IN ('information_schema', 'foreshadow')
), named AS (
  SELECT w.*, c.oid FROM wanted w JOIN pg_class c USING (relname) JOIN schemas n ON n.oid = c.relnamespace
  WHERE w.nspname IN ('', n.nspname)
  UNION ALL
  SELECT w.*, c.oid FROM wanted w JOIN schemas n ON w.nspname IN ('', n.nspname) OR w.schema_id = n.id
  JOIN pg_class c ON c.relnamespace = n.oid WHERE w.relname = ''
  UNION ALL
  SELECT w.*, relid FROM wanted w
), excluded (rule, oid, attnum, attname, derived) AS (
  SELECT rule, oid, coalesce(a.attnum, 0)::int, coalesce(a.attname, ''), false
  FROM named w JOIN pg_class c USING (oid)
  LEFT JOIN LATERAL (SELECT attnum, attname FROM pg_attribute WHERE attrelid = w.oid AND attnum > 0 AND NOT attisdropped
    AND w.attname <> '' AND (attname = w.attname OR (attrelid, attnum) = (w.relid, w.attnum)) OFFSET 0) a ON true
  WHERE c.relkind IN ('r', 'p', 'm') AND (w.attname = '' OR a.attnum > 0)
  UNION
  SELECT e.rule, next.* FROM excluded e, LATERAL (
    SELECT family.oid, coalesce(a.attnum, 0)::int, e.attname, family.derived FROM (
      SELECT inhrelid, false FROM pg_inherits WHERE inhparent = e.oid AND NOT e.derived
      UNION ALL
      SELECT inhparent, true FROM pg_inherits WHERE inhrelid = e.oid) family (oid, derived)
    LEFT JOIN pg_attribute a ON (a.attrelid, a.attname) = (family.oid, e.attname)
    WHERE e.attnum = 0 OR a.attnum > 0
    UNION ALL -- generated columns
    SELECT e.oid, a.attnum, a.attname, e.derived
    FROM pg_attrdef d JOIN pg_attribute a ON (a.attrelid, a.attnum) = (d.adrelid, d.adnum)
    WHERE d.adrelid = e.oid AND d.adbin::text LIKE '%:varattno ' || e.attnum || ' %'
    UNION ALL -- views; pg_depend does not record references to a whole row
    SELECT r.ev_class, 0, '', true FROM pg_depend d JOIN pg_rewrite r ON (d.classid, d.objid) = (r.tableoid, r.oid)
    WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = e.oid AND r.ev_type = '1' AND r.ev_class <> e.oid
      AND (e.attnum IN (0, d.refobjsubid) OR r.ev_action::text LIKE '%:varattno 0 %')) next
)
SELECT rule, '', derived, c.oid::int8, nspname::text, relname::text, attnum, attname::text, derived AND relkind <> 'm'
FROM excluded JOIN pg_class c USING (oid) JOIN schemas n ON n.oid = c.relnamespace WHERE relkind <> 'v'
UNION
SELECT rule, n.id, false, 0, n.nspname::text, '', 0, w.attname::text, false
FROM wanted w JOIN schemas n ON w.nspname = n.nspname OR w.schema_id = n.id
WHERE w.relname = '' AND (w.attname = '' OR rule IN (SELECT rule FROM excluded))
ORDER BY 9, 1, 2, 3, 4, 7
