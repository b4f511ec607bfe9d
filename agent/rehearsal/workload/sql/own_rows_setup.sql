-- Lets any role turn off triggers and foreign keys for a part of its transaction. The function runs no other code, so a
-- migration's triggers never run as its owner. As a member of an extension, it does not restrict the roles of the load.
CREATE FUNCTION information_schema.foreshadow_fire_triggers(boolean) RETURNS text LANGUAGE sql SECURITY DEFINER
  RETURN pg_catalog.set_config('session_replication_role', CASE WHEN $1 THEN 'origin' ELSE 'replica' END, true);
ALTER EXTENSION plpgsql ADD FUNCTION information_schema.foreshadow_fire_triggers;
GRANT USAGE ON SCHEMA information_schema TO PUBLIC;
GRANT EXECUTE ON FUNCTION information_schema.foreshadow_fire_triggers TO PUBLIC
