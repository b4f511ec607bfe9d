-- A table's generated columns, and whether their input columns existed at the time.
SELECT a.attname, a.attnum, a.atttypid, a.atttypmod, (NOT EXISTS (
  SELECT FROM pg_catalog.pg_depend d
    LEFT JOIN pg_catalog.pg_attrdef e ON d.classid = 'pg_catalog.pg_attrdef'::pg_catalog.regclass AND e.oid = d.objid
    JOIN pg_catalog.pg_attribute i ON i.attrelid = d.refobjid AND i.attnum = d.refobjsubid
    JOIN pg_catalog.pg_type t ON t.oid = i.atttypid
  WHERE d.refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.refobjid = a.attrelid
    AND d.refobjsubid NOT IN (0, a.attnum)
    -- before PostgreSQL 15 the dependency belongs to the column, since then to its expression
    AND (e.adrelid = a.attrelid AND e.adnum = a.attnum
      OR d.classid = d.refclassid AND d.objid = a.attrelid AND d.objsubid = a.attnum)
    AND NOT EXISTS (SELECT FROM ROWS FROM (pg_catalog.unnest($2::text[]), pg_catalog.unnest($3::int2[]),
        pg_catalog.unnest($4::oid[])) AS n(name, num, typ)
      WHERE (n.num = i.attnum OR n.num = 0 AND n.name = i.attname) AND n.typ IN (t.oid, t.typbasetype))))::text
FROM pg_catalog.pg_attribute a
WHERE a.attrelid = $1::oid AND a.attnum > 0 AND a.attgenerated <> '' AND NOT a.attisdropped
ORDER BY a.attnum
