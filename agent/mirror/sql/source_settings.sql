-- The settings that sessions of this database start with: values from ALTER DATABASE SET and ALTER ROLE SET, and the
-- server's values of the settings in $1 or matching $2, unless this session overrides them. Also whether the event
-- triggers for schema changes of published tables exist, and the primary's other publications and event triggers. The
-- session's search_path is first reset for this transaction.
SELECT coalesce((SELECT pg_catalog.jsonb_agg(pg_catalog.jsonb_build_object(
      'role', coalesce(r.rolname, ''), 'global', s.setdatabase = 0, 'values', s.setconfig) ORDER BY s.setdatabase,
        s.setrole)
    FROM pg_catalog.pg_db_role_setting s LEFT JOIN pg_catalog.pg_roles r ON r.oid = s.setrole
    WHERE s.setdatabase IN (0, (SELECT oid FROM pg_catalog.pg_database
      WHERE datname = pg_catalog.current_database()))), '[]'),
  coalesce((SELECT pg_catalog.jsonb_object_agg(name, setting) FROM pg_catalog.pg_settings
    WHERE (SELECT pg_catalog.set_config('search_path', NULL, true)) IS NOT NULL
      AND source IN ('configuration file', 'command line', 'environment variable', 'default')
      AND (pg_catalog.lower(name) = ANY ($1) OR name ~ $2)), '{}'),
  EXISTS (SELECT FROM pg_catalog.pg_event_trigger WHERE evtname = 'foreshadow_after_drop'),
  ARRAY(SELECT 'publication ' || pubname FROM pg_catalog.pg_publication WHERE pubname NOT LIKE 'foreshadow%'
        UNION ALL SELECT 'event trigger ' || evtname FROM pg_catalog.pg_event_trigger
        WHERE evtname NOT LIKE 'foreshadow%' AND evtenabled <> 'D' ORDER BY 1)
