-- Returns the validated foreign keys and check constraints with their table owners. A constraint may call user-defined
-- functions, which must not run as a superuser.
SELECT c.oid::int8, c.conrelid::regclass::text, quote_ident(c.conname), r.rolname, r.rolsuper AND EXISTS (
    SELECT FROM pg_depend d WHERE d.classid = 'pg_constraint'::regclass AND d.objid = c.oid
      AND d.refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass))
FROM pg_constraint c JOIN pg_class t ON t.oid = c.conrelid JOIN pg_roles r ON r.oid = t.relowner
WHERE c.contype IN ('f', 'c') AND c.convalidated AND t.relkind = 'r'
  AND t.relnamespace::regnamespace::text NOT LIKE 'pg\_%'
  AND t.relnamespace <> 'information_schema'::regnamespace
ORDER BY 2, 3
