-- Optional: records the exact text of each schema change. It is sent through WAL in the transaction that made the
-- change, and appears in foreshadow.change_log with transaction_type 'ddl', for logins that may read every table. The
-- text includes everything that the client sent with the statement. Without this trigger the agent still notices every
-- change of a table's columns. Run as a superuser in the source database, in one transaction (psql -1).

-- Operators are schema-qualified, so that a user-defined operator cannot run as the role that changes the schema.
CREATE OR REPLACE FUNCTION foreshadow_ddl() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE
  objects text[];
  message text;
BEGIN
  BEGIN
    objects := ARRAY(SELECT object_identity FROM pg_catalog.pg_event_trigger_ddl_commands()
      WHERE schema_name IS NULL OR schema_name OPERATOR(pg_catalog.<>) 'pg_temp');
    IF objects OPERATOR(pg_catalog.=) '{}' AND EXISTS (SELECT FROM pg_catalog.pg_event_trigger_ddl_commands()) -- only temporary objects
      OR NOT EXISTS (SELECT FROM pg_catalog.pg_proc
        WHERE pronamespace OPERATOR(pg_catalog.=) 'pg_catalog'::pg_catalog.regnamespace
        AND proname OPERATOR(pg_catalog.=) 'pg_logical_emit_message'
        AND proargtypes[2] OPERATOR(pg_catalog.=) 'pg_catalog.text'::pg_catalog.regtype
        AND pg_catalog.has_function_privilege(oid, 'EXECUTE')) THEN
      RETURN;
    END IF;
    message := pg_catalog.jsonb_build_object('tag', tg_tag, 'statement', pg_catalog.current_query(),
      'objects', objects, 'search_path', pg_catalog.current_setting('search_path'));
  EXCEPTION WHEN OTHERS THEN RETURN; -- must never fail a schema change
  END;
  -- Not in the block above: as part of a subtransaction the message would arrive after later rows.
  PERFORM pg_catalog.pg_logical_emit_message(true, 'foreshadow.ddl', message);
END
$$;
ALTER FUNCTION foreshadow_ddl() OWNER TO CURRENT_USER; -- even if another role created it
DROP EVENT TRIGGER IF EXISTS foreshadow_ddl;
CREATE EVENT TRIGGER foreshadow_ddl ON ddl_command_end EXECUTE FUNCTION foreshadow_ddl();
