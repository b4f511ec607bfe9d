-- Statements that recreate the foreign keys from other tables to the given ones.
SELECT pg_catalog.format('ALTER TABLE %s%s ADD CONSTRAINT %I %s;', CASE relkind WHEN 'p' THEN '' ELSE 'ONLY ' END,
    conrelid::pg_catalog.regclass, conname, pg_catalog.pg_get_constraintdef(f.oid))
  || coalesce(pg_catalog.format(' COMMENT ON CONSTRAINT %I ON %s IS %L;', conname, conrelid::pg_catalog.regclass,
    pg_catalog.obj_description(f.oid, 'pg_constraint')), '')
FROM pg_catalog.pg_constraint f JOIN pg_catalog.pg_class c ON c.oid = conrelid
WHERE contype = 'f' AND conparentid = 0 AND confrelid = ANY ($1::pg_catalog.oid[])
  AND NOT conrelid = ANY ($1::pg_catalog.oid[])
ORDER BY conrelid, f.oid
