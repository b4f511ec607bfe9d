SELECT pg_backend_pid(), pg_is_in_recovery(), current_setting('data_directory'), current_setting('port')::int,
  current_setting('listen_addresses'), current_setting('unix_socket_directories'),
  current_setting('unix_socket_group'), current_setting('unix_socket_permissions'),
  EXISTS (SELECT FROM pg_settings WHERE name IN ('port', 'listen_addresses', 'unix_socket_directories')
    AND source = 'command line'),
  current_setting('archive_mode') <> 'off',
  -- The control file shows the timeline only after the next checkpoint.
  CASE WHEN pg_is_in_recovery() THEN 0 ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int END
