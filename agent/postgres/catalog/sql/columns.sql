SELECT attrelid::regclass AS relation, attnum AS number, attname::text AS name, format_type(atttypid, atttypmod) AS type,
    t.typcategory AS category, attnotnull OR t.typnotnull AS required, attidentity = 'a' AS always_identity,
    attgenerated <> '' AS generated
  FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attnum > 0 AND NOT attisdropped
