-- Describes what a successor does not get from the primary, for its plan.
SELECT text FROM (VALUES
  (current_setting('max_slot_wal_keep_size') = '-1',
    'max_slot_wal_keep_size is unlimited on the primary: the retained WAL is limited only while the agent runs.'),
  (current_setting('synchronous_standby_names') <> '',
    'synchronous_standby_names is not copied, because these standbys follow the old primary.'),
  (NOT has_function_privilege('pg_show_all_file_settings()', 'EXECUTE'),
    format('Settings of extensions and applications, whose names have a dot, are not copied until you run this on the '
      'primary, in database %I: GRANT EXECUTE ON FUNCTION pg_show_all_file_settings() TO %I;', current_database(), current_user)),
  (EXISTS (SELECT FROM pg_class WHERE relpersistence = 'u'),
    'Unlogged tables will be empty after a switchover, because their rows are not in the WAL.')
) note (applies, text)
WHERE applies
