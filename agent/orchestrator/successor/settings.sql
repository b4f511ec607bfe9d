-- Returns the non-default settings. Settings that a role, database or connection string overrides in this session are
-- returned without a value.
SELECT name, context, CASE WHEN source IN ('configuration file', 'command line', 'environment variable')
  THEN current_setting(name) ELSE '' END, source NOT IN ('configuration file', 'command line', 'environment variable')
FROM pg_settings
WHERE context <> 'internal' AND source NOT IN ('default', 'override')
ORDER BY name
