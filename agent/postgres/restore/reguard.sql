-- Applies guard.sql to the functions that already exist.
UPDATE pg_catalog.pg_proc SET prosecdef = true, procost = -procost
 WHERE oid >= 16384 AND NOT prosecdef
   AND prolang NOT IN (SELECT oid FROM pg_catalog.pg_language WHERE lanname IN ('c', 'internal'));
