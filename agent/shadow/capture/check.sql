SELECT current_setting('server_version_num')::int8, pg_is_in_recovery(), current_setting('wal_level'),
  current_setting('max_replication_slots')::int8, (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> $1),
  current_setting('max_wal_senders')::int8, (SELECT count(*) FROM pg_stat_replication),
  current_setting('max_connections')::int8,
  -- Free connections for clients and the agent. Not all roles can see the type of other sessions.
  current_setting('max_connections')::int8 - current_setting('superuser_reserved_connections')::int8
    - coalesce(current_setting('reserved_connections', true)::int8, 0)
    - (SELECT count(*) FROM pg_stat_activity WHERE coalesce(application_name, '') NOT LIKE 'foreshadow%'
      AND coalesce(backend_type, CASE WHEN datid > 0 THEN 'client backend' END) = 'client backend'),
  current_setting('max_slot_wal_keep_size'),
  (SELECT setting::int8 FROM pg_settings WHERE name = 'wal_sender_timeout'),
  coalesce((SELECT setting::int8 FROM pg_settings WHERE name = 'idle_replication_slot_timeout'), 0),
  EXISTS (SELECT FROM pg_replication_slots WHERE slot_type = 'physical')
    OR EXISTS (SELECT FROM pg_stat_replication r WHERE coalesce(r.state, 'streaming') = 'streaming'
      AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = r.pid)),
  coalesce((SELECT setting FROM pg_settings WHERE name = 'synchronized_standby_slots'), ''),
  EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_stat_statements'),
  current_database()::text,
  -- A setting of minor releases from August 2026 on, which not every role may see.
  coalesce((SELECT setting FROM pg_settings WHERE name = 'output_plugin_libraries'), 'pgoutput'),
  clock_timestamp(),
  -- The managed service or the cluster manager, recognized by its own roles, functions, settings or sessions.
  CASE WHEN to_regrole('rds_superuser') IS NOT NULL
      THEN CASE WHEN EXISTS (SELECT FROM pg_proc WHERE proname = 'aurora_version') THEN 'aurora' ELSE 'rds' END
    WHEN to_regrole('alloydbsuperuser') IS NOT NULL THEN 'alloydb'
    WHEN to_regrole('cloudsqlsuperuser') IS NOT NULL THEN 'cloudsql'
    WHEN to_regrole('azure_pg_admin') IS NOT NULL THEN 'azure'
    WHEN to_regrole('neon_superuser') IS NOT NULL THEN 'neon'
    WHEN current_setting('cnpg.config_sha256', true) IS NOT NULL THEN 'cloudnativepg'
    WHEN EXISTS (SELECT FROM pg_stat_activity WHERE application_name LIKE 'Patroni%')
      THEN CASE WHEN to_regrole('_crunchyrepl') IS NOT NULL THEN 'crunchy' ELSE 'patroni' END
    WHEN to_regrole('supabase_admin') IS NOT NULL THEN 'supabase' ELSE '' END
