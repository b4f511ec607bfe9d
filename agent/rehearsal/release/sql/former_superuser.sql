-- An instance has no superuser for clients. If the role is one in production, it gets the rights of all owners on the copy.
DO $$
DECLARE
  migrator regrole;
  command text;
BEGIN
  SELECT oid INTO migrator FROM pg_roles WHERE rolname = {role}::jsonb ->> 0 AND oid IN ({former_superusers});
  IF NOT FOUND THEN
    RETURN;
  END IF;

  FOR command IN
    SELECT format('GRANT %I TO %s', rolname, migrator) FROM pg_roles
     WHERE oid >= 16384 AND NOT pg_has_role(oid, migrator, 'MEMBER') AND NOT pg_has_role(migrator, oid, 'MEMBER')
    UNION ALL
    SELECT format('GRANT ALL ON SCHEMA %I TO %s', nspname, migrator) FROM pg_namespace
     WHERE nspname !~ '^(pg_|information_schema$)' AND NOT has_schema_privilege(migrator, oid, 'CREATE')
    UNION ALL
    SELECT format('GRANT ALL ON DATABASE %I TO %s', current_database(), migrator)
    UNION ALL
    SELECT format('GRANT SET ON PARAMETER session_replication_role TO %s', migrator) -- a backfill suspends triggers with it
     WHERE current_setting('server_version_num')::int >= 150000
  LOOP
    EXECUTE command;
  END LOOP;
END $$
