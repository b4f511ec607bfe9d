SET search_path = pg_catalog, pg_temp; -- excludes user-defined operators
SET standard_conforming_strings = on; -- for the following statements
DROP EVENT TRIGGER foreshadow_restore;
DROP SCHEMA foreshadow_restore CASCADE;
UPDATE pg_catalog.pg_proc SET prosecdef = false, procost = -procost WHERE procost < 0;
-- Some built-in functions read and write files, and are protected only by privileges. Grants from the primary are
-- revoked here; only PostgreSQL's default grants remain.
DO $$
DECLARE r record;
BEGIN
  FOR r IN SELECT p.oid::regprocedure AS function, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS grantee
    FROM pg_init_privs i JOIN pg_proc p ON p.oid = i.objoid, aclexplode(p.proacl)
    WHERE i.classoid = 'pg_proc'::regclass AND p.pronamespace = 'pg_catalog'::regnamespace
      AND grantee NOT IN (SELECT a.grantee FROM aclexplode(i.initprivs) a)
  LOOP
    EXECUTE format('REVOKE ALL ON FUNCTION %s FROM %s CASCADE', r.function, r.grantee);
  END LOOP;
END $$;
