-- Turns a database into a template for scripts. The script role takes over the superusers' objects and is a member of
-- every role, but is not a superuser. Schema foreshadow is not part of the primary's schema.
DROP SCHEMA IF EXISTS foreshadow CASCADE;
-- A script can read any table, so extension configuration tables keep their rows only if all roles may read them.
DO $$
DECLARE t pg_catalog.regclass;
BEGIN
  PERFORM pg_catalog.set_config('session_replication_role', 'replica', true);
  FOR t IN SELECT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_extension e ON c.oid = ANY (e.extconfig)
      WHERE c.relkind = 'r' AND NOT (pg_catalog.has_table_privilege('public', c.oid, 'SELECT')
        AND pg_catalog.has_schema_privilege('public', c.relnamespace, 'USAGE')) LOOP
    EXECUTE pg_catalog.format('DELETE FROM ONLY %s', t);
  END LOOP;
  PERFORM pg_catalog.set_config('session_replication_role', 'origin', true);
END $$;
DO $$
DECLARE r name;
BEGIN
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'foreshadow_scratch') THEN
    CREATE ROLE foreshadow_scratch LOGIN NOSUPERUSER NOCREATEROLE NOCREATEDB NOREPLICATION BYPASSRLS;
  END IF;
  FOR r IN SELECT rolname FROM pg_catalog.pg_roles
      WHERE NOT rolsuper AND rolname !~ '^pg_' AND rolname <> 'foreshadow_scratch' LOOP
    EXECUTE pg_catalog.format('GRANT %I TO foreshadow_scratch', r);
  END LOOP;
  FOR r IN SELECT spcname FROM pg_catalog.pg_tablespace WHERE spcname !~ '^pg_' LOOP
    EXECUTE pg_catalog.format('GRANT CREATE ON TABLESPACE %I TO foreshadow_scratch', r);
  END LOOP;
END $$;
DO $$
DECLARE change text;
BEGIN
  FOR change IN
    WITH extension_members AS (SELECT classid, objid FROM pg_catalog.pg_depend WHERE deptype = 'e')
    SELECT pg_catalog.format('SCHEMA %I', nspname) FROM pg_catalog.pg_namespace
     WHERE nspowner = 10 AND (oid >= 16384 OR nspname = 'public')
    UNION ALL
    SELECT pg_catalog.format('TABLE %s', c.oid::pg_catalog.regclass) FROM pg_catalog.pg_class c
     WHERE c.relowner = 10 AND c.oid >= 16384 AND c.relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
       AND ('pg_catalog.pg_class'::pg_catalog.regclass, c.oid) NOT IN (SELECT * FROM extension_members)
       AND NOT EXISTS (SELECT FROM pg_catalog.pg_depend d WHERE d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass
           AND d.objid = c.oid AND c.relkind = 'S' AND d.deptype IN ('a', 'i')) -- a column's sequence goes with its table
    UNION ALL
    SELECT pg_catalog.format('ROUTINE %s', p.oid::pg_catalog.regprocedure) FROM pg_catalog.pg_proc p
     WHERE p.proowner = 10 AND p.oid >= 16384
       AND ('pg_catalog.pg_proc'::pg_catalog.regclass, p.oid) NOT IN (SELECT * FROM extension_members)
    UNION ALL
    SELECT pg_catalog.format('TYPE %s', t.oid::pg_catalog.regtype) FROM pg_catalog.pg_type t
      LEFT JOIN pg_catalog.pg_class c ON c.oid = t.typrelid
     WHERE t.typowner = 10 AND t.oid >= 16384 AND t.typcategory <> 'A' AND t.typtype <> 'm'
       AND (c.oid IS NULL OR c.relkind = 'c')
       AND ('pg_catalog.pg_type'::pg_catalog.regclass, t.oid) NOT IN (SELECT * FROM extension_members)
  LOOP
    EXECUTE pg_catalog.format('ALTER %s OWNER TO foreshadow_scratch', change);
  END LOOP;
END $$;
UPDATE pg_catalog.pg_extension SET extowner = 'foreshadow_scratch'::pg_catalog.regrole WHERE oid >= 16384;
-- Extension functions with side effects could reach files, other servers or programs.
UPDATE pg_catalog.pg_proc SET prolang = (SELECT oid FROM pg_catalog.pg_language WHERE lanname = 'plpgsql'), probin = NULL,
  prosrc = 'BEGIN RAISE insufficient_privilege USING MESSAGE = ''this function is disabled in scratch databases''; END'
WHERE oid IN (SELECT p.oid FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_language l ON l.oid = p.prolang
    JOIN pg_catalog.pg_depend d
      ON d.classid = 'pg_catalog.pg_proc'::pg_catalog.regclass AND d.objid = p.oid AND d.deptype = 'e'
    JOIN pg_catalog.pg_extension e ON e.oid = d.refobjid
   WHERE l.lanname = 'c' AND p.provolatile = 'v' AND e.extname NOT IN ('plpgsql', 'pgcrypto', 'uuid-ossp')
     AND p.prorettype NOT IN ('pg_catalog.trigger'::pg_catalog.regtype, 'pg_catalog.internal'::pg_catalog.regtype,
       'pg_catalog.language_handler'::pg_catalog.regtype));
