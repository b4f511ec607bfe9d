-- Tables that own the given sequences on the primary. pg_dump dumps the ownership only with the table.
SELECT DISTINCT refobjid::pg_catalog.text FROM pg_catalog.pg_depend
  JOIN pg_catalog.pg_class c ON c.oid = objid AND c.relkind = 'S'
WHERE classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND refclassid = classid
  AND objid = ANY ($1::pg_catalog.text[]::pg_catalog.oid[])
