-- Returns the constraints that could reject a row without the columns $2 of the tables $1: the position of such a column
-- in the arrays, the constraint's name, and the statements that drop and add it. Parents precede their children.
-- Defaults that call a function are included, because they can be slow or need the application's session.
WITH RECURSIVE excluded AS (
  SELECT position, attrelid, attnum, attname, atttypid, attnotnull, attinhcount, attgenerated,
    attrelid::regclass AS relation
  FROM unnest($1::int8[]::oid[], $2::int[]) WITH ORDINALITY e (attrelid, attnum, position)
  JOIN pg_attribute USING (attrelid, attnum)
  WHERE attidentity = ''
), types (position, oid) AS (
  SELECT position, atttypid FROM excluded
  UNION
  SELECT position, typbasetype FROM types JOIN pg_type USING (oid) WHERE typtype = 'd'
), checks (position, object, oid, conname) AS (
  SELECT position, 'TABLE ' || relation, oid, conname FROM excluded JOIN pg_constraint ON conrelid = attrelid
  WHERE contype IN ('c', 'n') AND coninhcount = 0 AND conkey && ARRAY[attnum, 0]::int2[]
  UNION ALL
  SELECT position, 'DOMAIN ' || contypid::regtype, k.oid, conname FROM types JOIN pg_constraint k ON contypid = types.oid
  WHERE contype = 'c' AND (pg_get_constraintdef(k.oid) ~* 'null|coalesce|case|distinct|true|false' OR EXISTS (
    SELECT FROM pg_depend WHERE (classid, objid, refclassid) = (k.tableoid, k.oid, 'pg_proc'::regclass)))
), required (position, depth, name, object) AS (
  SELECT position, attinhcount, format('%s.%I', relation, attname), format('TABLE %s ALTER %I', relation, attname)
  FROM excluded WHERE attnotnull AND NOT EXISTS ( -- since version 18, it is a named constraint, which checks covers
    SELECT FROM pg_constraint
    WHERE conrelid = attrelid AND contype = 'n' AND conkey[1] = attnum AND (coninhcount = 0 OR NOT conislocal))
  UNION ALL
  SELECT position, 0, oid::regtype::text, 'DOMAIN ' || oid::regtype FROM types JOIN pg_type USING (oid) WHERE typnotnull
)
SELECT min(position), name, dropping, adding FROM (
  SELECT position, depth, 'NOT NULL of ' || name, format('ALTER %s DROP NOT NULL', object),
    format('ALTER %s SET NOT NULL', object)
  FROM required
  UNION ALL
  SELECT position, 0, format('DEFAULT of %s.%I', relation, attname),
    format('ALTER TABLE ONLY %s ALTER %I DROP DEFAULT', relation, attname),
    format('ALTER TABLE ONLY %s ALTER %I SET DEFAULT %s', relation, attname, expression)
  FROM excluded JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum), pg_get_expr(adbin, adrelid) expression
  WHERE attgenerated = '' AND expression ~ '[\w"]\(' AND expression !~ '^nextval\('
  UNION ALL
  SELECT position, 0, conname::text, format('ALTER %s DROP CONSTRAINT %I', object, conname),
    format('ALTER %s ADD CONSTRAINT %I %s', object, conname, pg_get_constraintdef(oid))
  FROM checks) c (position, depth, name, dropping, adding)
GROUP BY depth, name, dropping, adding
ORDER BY depth, dropping
