-- Sandboxes an instance. The primary's roles keep their privileges on data, but none is a superuser or can access the
-- host, and no password for another server remains. All roles may log in, because the agent authenticates clients.
DO $$
DECLARE
  r record;
BEGIN
  IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'foreshadow_approver') THEN
    CREATE ROLE foreshadow_approver;
  END IF;
  FOR r IN SELECT rolname, rolsuper FROM pg_roles WHERE rolname NOT LIKE 'pg\_%' AND rolname <> current_user LOOP
    IF r.rolsuper THEN
      EXECUTE format('GRANT pg_read_all_data, pg_write_all_data, pg_monitor TO %I', r.rolname);
      EXECUTE format('ALTER ROLE %I BYPASSRLS', r.rolname);
    END IF;
    EXECUTE format('ALTER ROLE %I NOSUPERUSER NOCREATEROLE NOREPLICATION LOGIN CONNECTION LIMIT -1 VALID UNTIL ''infinity'' PASSWORD NULL', r.rolname);
  END LOOP;
  FOR r IN
    SELECT g.rolname AS privilege, m.rolname AS member
    FROM pg_auth_members a JOIN pg_roles g ON g.oid = a.roleid JOIN pg_roles m ON m.oid = a.member
    WHERE g.rolname IN ('pg_execute_server_program', 'pg_read_server_files', 'pg_write_server_files')
      OR g.rolname = current_user
  LOOP
    EXECUTE format('REVOKE %I FROM %I', r.privilege, r.member);
  END LOOP;
  FOR r IN SELECT srvname, usename FROM pg_user_mappings LOOP
    EXECUTE format('DROP USER MAPPING FOR %s SERVER %I', CASE WHEN r.usename = 'public' THEN 'PUBLIC' ELSE quote_ident(r.usename) END, r.srvname);
  END LOOP;
END
$$;
