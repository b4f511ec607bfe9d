SET search_path = pg_catalog, pg_temp; -- not an operator of some user's
SET standard_conforming_strings = on; -- for what is sent next
DROP EVENT TRIGGER foreshadow_restore;
DROP SCHEMA foreshadow_restore CASCADE;
UPDATE pg_catalog.pg_proc SET prosecdef = false, procost = -procost WHERE procost < 0;
-- Some of PostgreSQL's own functions read and write files, which only their privileges prevent. Who has been granted them
-- on the primary may not use them here: only the roles that PostgreSQL itself lets do so.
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
