-- What the administrator does for the agent beyond the scripts of deploy/sql.
SELECT 'ALTER SYSTEM SET wal_level = ''logical''' FROM pg_roles
  WHERE rolname = current_user AND rolsuper AND current_setting('wal_level') <> 'logical'
    -- Patroni sets it on the command line, which overrides ALTER SYSTEM.
    AND (SELECT source FROM pg_settings WHERE name = 'wal_level') <> 'command line' \gexec
SELECT 'CREATE EXTENSION pg_stat_statements' || coalesce(' SCHEMA ' || to_regnamespace('public')::text, '')
  WHERE NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_stat_statements')
    AND EXISTS (SELECT FROM pg_settings WHERE name = 'pg_stat_statements.max') \gexec
