-- Removes the log of DDL, and what the test has created beside it since, so that a further migration can start its own.
DO $$
DECLARE
  first oid := '{workspace}.foreshadow_tables'::regclass;
  command text;
BEGIN
  FOR command IN
    SELECT format('ALTER EXTENSION plpgsql DROP EVENT TRIGGER %I', evtname)
      FROM pg_event_trigger e JOIN pg_depend ON (classid, objid, deptype) = (e.tableoid, e.oid, 'e')
     WHERE evtfoid IN (SELECT oid FROM pg_proc WHERE pronamespace = '{workspace}'::regnamespace)
  LOOP
    EXECUTE command;
  END LOOP;

  FOREACH command IN ARRAY ARRAY( -- the names are read before the first object is dropped
    SELECT format('DROP FUNCTION IF EXISTS %s CASCADE', oid::regprocedure)
      FROM pg_proc WHERE pronamespace = '{workspace}'::regnamespace AND oid > first
    UNION ALL
    SELECT format('DROP %s IF EXISTS %s CASCADE', CASE relkind WHEN 'v' THEN 'VIEW' ELSE 'TABLE' END, oid::regclass)
      FROM pg_class WHERE relnamespace = '{workspace}'::regnamespace AND oid >= first AND relkind IN ('r', 'v'))
  LOOP
    EXECUTE command;
  END LOOP;
END $$
