-- Returns the non-default settings that a successor copies. Settings that a role, database or connection string
-- overrides in this session are returned without a value.
SELECT name, CASE WHEN source IN ('configuration file', 'command line', 'environment variable')
  THEN current_setting(name) ELSE '' END, source NOT IN ('configuration file', 'command line', 'environment variable')
FROM pg_settings
WHERE context <> 'internal' AND source NOT IN ('default', 'override') AND name NOT LIKE 'recovery\_target%' AND name NOT IN (
  'application_name', 'client_encoding',
  -- These name locations.
  'data_directory', 'config_file', 'hba_file', 'ident_file', 'external_pid_file', 'stats_temp_directory',
  'listen_addresses', 'port', 'unix_socket_directories', 'unix_socket_group', 'unix_socket_permissions', 'bonjour',
  'bonjour_name', 'cluster_name', 'log_directory', 'logging_collector',
  -- These concern the primary's own source and standbys.
  'primary_conninfo', 'primary_slot_name', 'restore_command', 'archive_cleanup_command', 'recovery_end_command',
  'promote_trigger_file', 'synchronous_standby_names', 'synchronized_standby_slots', 'sync_replication_slots',
  -- These would delay replay or block VACUUM on the primary.
  'recovery_min_apply_delay', 'hot_standby_feedback')
ORDER BY name
