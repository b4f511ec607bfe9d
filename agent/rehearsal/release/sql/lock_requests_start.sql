-- Makes the copy log the locks that block writes, with the timeout under which they were requested. Only the session
-- itself knows that timeout, and polling misses a short statement outside a transaction block. The function runs with
-- the migration's privileges. pg_dump, which some tools call, omits information_schema and members of extensions.
SET LOCAL search_path = information_schema, pg_temp;

-- The primary knows the tables by their names before the migration.
CREATE TABLE foreshadow_tables AS
  SELECT c.oid AS relation, nspname || '.' || relname AS name
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
   WHERE relkind IN ('r', 'p', 'm');
CREATE INDEX ON foreshadow_tables (relation);
GRANT SELECT ON foreshadow_tables TO PUBLIC;

CREATE UNLOGGED TABLE foreshadow_locks (
  transaction text, relation oid, mode text, at float8, timeout interval, query text,
  UNIQUE (transaction, relation, mode));
GRANT INSERT ON foreshadow_locks TO PUBLIC;
GRANT USAGE ON SCHEMA information_schema TO PUBLIC;

CREATE FUNCTION foreshadow_log_locks() RETURNS event_trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_event = 'ddl_command_start' THEN
    PERFORM set_config('foreshadow.ddl_start', date_part('epoch', clock_timestamp())::text, false);
    RETURN;
  END IF;

  INSERT INTO information_schema.foreshadow_locks
  SELECT virtualtransaction, relation, mode, current_setting('foreshadow.ddl_start')::float8,
         least(nullif(current_setting('lock_timeout'), '0')::interval,
               nullif(current_setting('statement_timeout'), '0')::interval),
         left(current_query(), 500)
    FROM pg_lock_status() JOIN information_schema.foreshadow_tables USING (relation)
   WHERE pid = pg_backend_pid() AND locktype = 'relation' AND mode !~ '^(AccessShare|Row|ShareUpdate|SIRead)'
      ON CONFLICT DO NOTHING;
END $$;

CREATE EVENT TRIGGER foreshadow_ddl_start ON ddl_command_start EXECUTE FUNCTION foreshadow_log_locks();
CREATE EVENT TRIGGER foreshadow_ddl_end ON ddl_command_end EXECUTE FUNCTION foreshadow_log_locks();
ALTER EXTENSION plpgsql ADD EVENT TRIGGER foreshadow_ddl_start;
ALTER EXTENSION plpgsql ADD EVENT TRIGGER foreshadow_ddl_end
