-- Creates the role that loads the tables, bypassing triggers and row security. It has the privileges of the primary's
-- roles. It is not a superuser, because defaults, constraints and indexes may call any function.
CREATE ROLE foreshadow_filler LOGIN BYPASSRLS;
ALTER ROLE foreshadow_filler SET session_replication_role = replica;
GRANT pg_read_all_data, pg_write_all_data TO foreshadow_filler;
DO $$
DECLARE r name;
BEGIN
  FOR r IN SELECT rolname FROM pg_roles WHERE rolname NOT LIKE 'pg\_%' AND rolname NOT IN (current_user, 'foreshadow_filler') LOOP
    EXECUTE format('GRANT %I TO foreshadow_filler', r);
  END LOOP;
END
$$;
