-- Drops relations and functions. Functions with dependents only lose their privileges, and are replaced later. Fails if
-- the drop cascades to anything that the update does not recreate, except foreign keys on these relations.
DO $$
DECLARE
  gone pg_catalog.oid[] := :relations;
  others pg_catalog.text := $q$SELECT pg_catalog.concat_ws(' ',
    (SELECT count(*) FROM pg_catalog.pg_class
      WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S', 'c') AND NOT oid = ANY ($1)),
    (SELECT count(*) FROM pg_catalog.pg_attribute WHERE attisdropped AND NOT attrelid = ANY ($1)),
    (SELECT count(*) FROM pg_catalog.pg_attrdef WHERE NOT adrelid = ANY ($1)),
    (SELECT count(*) FROM pg_catalog.pg_constraint
      WHERE conparentid = 0 AND NOT conrelid = ANY ($1) AND NOT confrelid = ANY ($1)),
    (SELECT count(*) FROM pg_catalog.pg_trigger WHERE NOT tgisinternal AND NOT tgrelid = ANY ($1)),
    (SELECT count(*) FROM pg_catalog.pg_rewrite WHERE NOT ev_class = ANY ($1)),
    (SELECT count(*) FROM pg_catalog.pg_policy WHERE NOT polrelid = ANY ($1)),
    (SELECT count(*) FROM pg_catalog.pg_type WHERE typrelid = 0 AND typcategory <> 'A'),
    (SELECT count(*) FROM pg_catalog.pg_proc), (SELECT count(*) FROM pg_catalog.pg_statistic_ext))$q$;
  dropped pg_catalog.text[] := :dropped;
  columns pg_catalog.text := 'SELECT count(*) FROM pg_catalog.pg_attrdef';
  before pg_catalog.text;
  after pg_catalog.text;
  r pg_catalog.record;
  f pg_catalog.text;
BEGIN
  EXECUTE others INTO before USING gone;
  FOR r IN SELECT c.oid, CASE relkind WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' WHEN 'S' THEN 'SEQUENCE'
      WHEN 'f' THEN 'FOREIGN TABLE' ELSE 'TABLE' END AS kind
    FROM pg_catalog.pg_class c WHERE c.oid = ANY (gone) ORDER BY relkind = 'S', c.oid LOOP
    IF EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid = r.oid) THEN
      EXECUTE pg_catalog.format('DROP %s %s CASCADE', r.kind, r.oid::pg_catalog.regclass);
    END IF;
  END LOOP;
  EXECUTE others INTO after USING gone;
  IF after <> before THEN
    RAISE EXCEPTION 'other objects depend on what was dropped: % instead of %', after, before;
  END IF;
  FOREACH f IN ARRAY dropped || :replaced::pg_catalog.text[] LOOP
    BEGIN
      EXECUTE columns INTO before;
      EXECUTE 'DROP ROUTINE IF EXISTS ' || f;
      EXECUTE columns INTO after;
      IF after <> before THEN -- PostgreSQL 14 drops a generated column with its function, even without CASCADE
        RAISE dependent_objects_still_exist USING MESSAGE = 'a generated column depends on ' || f;
      END IF;
    EXCEPTION WHEN dependent_objects_still_exist THEN
      IF f = ANY (dropped) THEN
        RAISE;
      END IF;
      FOR r IN SELECT DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::pg_catalog.regrole::text END AS grantee
        FROM pg_catalog.pg_proc, pg_catalog.aclexplode(proacl) WHERE oid = f::pg_catalog.regprocedure LOOP
        EXECUTE pg_catalog.format('REVOKE ALL ON ROUTINE %s FROM %s CASCADE', f, r.grantee);
      END LOOP;
      UPDATE pg_catalog.pg_proc SET proacl = NULL WHERE oid = f::pg_catalog.regprocedure;
      EXECUTE pg_catalog.format('COMMENT ON ROUTINE %s IS NULL', f);
    END;
  END LOOP;
END $$;
