-- pg_upgrade restores the schema as a superuser, and PostgreSQL then evaluates the constant parts of expressions. To keep
-- users' code from running as that superuser, functions are SECURITY DEFINER until upgrade_unguard.sql, and are marked by
-- a setting. The check of a domain runs whenever a constant is read, and could call a built-in function directly.
DO $$
DECLARE
  unsafe text;
BEGIN
  SELECT format('domain %s calls %s', c.contypid::regtype, p.proname) INTO unsafe
    FROM pg_constraint c, regexp_matches(c.conbin::text, 'funcid (\d+)', 'g') m JOIN pg_proc p ON p.oid = m[1]::oid
    JOIN pg_language l ON l.oid = p.prolang
   WHERE c.contypid <> 0 AND l.lanname IN ('c', 'internal') AND (p.provolatile = 'v' OR p.proname ~ '_to_xml');
  IF FOUND THEN
    RAISE feature_not_supported USING MESSAGE = 'the upgrade cannot be tested, because ' || unsafe,
      HINT = 'pg_upgrade could run that function as a superuser. Drop the constraint on the instance.';
  END IF;
END $$;
-- A superuser's functions, which extensions create, stay as they are. Otherwise their callers would gain its privileges.
UPDATE pg_proc SET prosecdef = true, proconfig = proconfig || '{foreshadow.guard=on}'::text[]
 WHERE oid >= 16384 AND NOT prosecdef AND prokind IN ('f', 'p') AND proowner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
   AND prolang NOT IN (SELECT oid FROM pg_language WHERE lanname IN ('c', 'internal'));
-- An instance replaces the functions of dblink with ones that raise an error, and the restore would call its validator.
UPDATE pg_foreign_data_wrapper SET fdwvalidator = 0
 WHERE fdwvalidator IN (SELECT p.oid FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang WHERE l.lanname = 'plpgsql');
