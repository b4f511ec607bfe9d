-- PostgreSQL evaluates the constant parts of a constraint on first use, as in ATTACH PARTITION, as the current user,
-- which here is a superuser. Until the schema is restored, all functions are therefore made SECURITY DEFINER. A
-- negative cost marks those that were not SECURITY DEFINER originally.
CREATE SCHEMA foreshadow_restore;
CREATE FUNCTION foreshadow_restore.guard() RETURNS event_trigger LANGUAGE plpgsql SET search_path = pg_catalog,
  pg_temp AS $$
BEGIN
  UPDATE pg_catalog.pg_proc p SET prosecdef = true, procost = -procost
   FROM pg_catalog.pg_event_trigger_ddl_commands() d
   WHERE d.classid = 'pg_catalog.pg_proc'::pg_catalog.regclass AND d.objid = p.oid AND NOT p.prosecdef
     AND p.prolang NOT IN (SELECT oid FROM pg_catalog.pg_language WHERE lanname IN ('c', 'internal'));
END $$;
CREATE EVENT TRIGGER foreshadow_restore ON ddl_command_end WHEN TAG IN ('CREATE FUNCTION', 'CREATE PROCEDURE')
  EXECUTE FUNCTION foreshadow_restore.guard();
