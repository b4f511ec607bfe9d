-- Value texts from the catalog, by type and value: enum labels, with the transaction that wrote each, and object names
-- for the reg types that a column or domain uses. Rows with type 0 describe container types: arrays, composites (with
-- attribute numbers), domains, ranges, multiranges, and table row types that a column uses.
WITH used AS (
  SELECT DISTINCT coalesce(nullif(t.typelem, 0), t.oid) AS typ FROM (
    SELECT atttypid AS typ FROM pg_attribute WHERE attrelid >= 16384 AND attnum > 0 AND NOT attisdropped
    UNION ALL SELECT typbasetype FROM pg_type WHERE oid >= 16384 AND typtype = 'd') a JOIN pg_type t ON t.oid = a.typ
  WHERE %s AND t.oid < 16384
    AND t.typname ~ '^_?reg(class|type|proc|procedure|role|namespace|oper|operator|config|dictionary|collation)$'
), held AS MATERIALIZED (
  SELECT DISTINCT atttypid AS typ FROM pg_attribute WHERE attrelid >= 16384 AND NOT attisdropped
), composite AS (
  SELECT t.oid, t.typarray, t.typrelid FROM pg_type t JOIN pg_class c ON c.oid = t.typrelid
  WHERE c.oid >= 16384 AND (c.relkind = 'c' OR t.oid IN (SELECT typ FROM held) OR t.typarray IN (SELECT typ FROM held))
), object (typ, oid, name) AS (
  SELECT 'regclass'::regtype, oid, oid::regclass::text FROM pg_class WHERE 'regclass'::regtype IN (SELECT typ FROM used)
    AND relpersistence <> 't' AND relkind <> 't'
  UNION ALL SELECT 'regtype'::regtype, oid, oid::regtype::text FROM pg_type
    WHERE 'regtype'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regproc'::regtype, oid, oid::regproc::text FROM pg_proc
    WHERE 'regproc'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regprocedure'::regtype, oid, oid::regprocedure::text FROM pg_proc
    WHERE 'regprocedure'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regrole'::regtype, oid, oid::regrole::text FROM pg_roles
    WHERE 'regrole'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regnamespace'::regtype, oid, oid::regnamespace::text FROM pg_namespace
    WHERE 'regnamespace'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regoper'::regtype, oid, oid::regoper::text FROM pg_operator
    WHERE 'regoper'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regoperator'::regtype, oid, oid::regoperator::text FROM pg_operator
    WHERE 'regoperator'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regconfig'::regtype, oid, oid::regconfig::text FROM pg_ts_config
    WHERE 'regconfig'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regdictionary'::regtype, oid, oid::regdictionary::text FROM pg_ts_dict
    WHERE 'regdictionary'::regtype IN (SELECT typ FROM used)
  UNION ALL SELECT 'regcollation'::regtype, oid, oid::regcollation::text FROM pg_collation
    WHERE 'regcollation'::regtype IN (SELECT typ FROM used)
)
SELECT enumtypid::int8, oid::int8, enumlabel::text, ARRAY[xmin::text::int8], NULL::int2[] FROM pg_enum
UNION ALL SELECT typ::int8, oid::int8, name, '{}', NULL FROM object WHERE oid >= 16384
UNION ALL SELECT 0, t.oid::int8, CASE t.typtype WHEN 'b' THEN 'a' ELSE t.typtype::text END,
    CASE t.typtype WHEN 'b' THEN ARRAY[t.typelem::int8] WHEN 'd' THEN ARRAY[t.typbasetype::int8]
    ELSE ARRAY[(SELECT CASE t.typtype WHEN 'r' THEN r.rngsubtype ELSE r.rngtypid END::int8
      FROM pg_range r WHERE t.oid IN (r.rngtypid, r.rngmultitypid))] END, NULL
  FROM pg_type t LEFT JOIN pg_type e ON e.oid = t.typelem
  WHERE t.typtype IN ('d', 'r', 'm') AND t.oid >= 16384 OR t.typcategory = 'A' AND t.typtype = 'b'
    AND (t.oid >= 16384 AND e.typrelid = 0 OR t.typelem IN (SELECT typ FROM used)
      OR t.oid IN (SELECT typarray FROM composite))
UNION ALL SELECT 0, t.oid::int8, 'c', a.types, a.numbers FROM composite t, LATERAL (
    SELECT coalesce(array_agg(atttypid::int8 ORDER BY attnum), '{}') AS types,
      coalesce(array_agg(attnum ORDER BY attnum), '{}') AS numbers
    FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0 AND NOT attisdropped) a
