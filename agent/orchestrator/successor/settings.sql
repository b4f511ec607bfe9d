-- Settings that are not the default's, and those that a session of ours does not see as the server has them: a role, a
-- database or the connection string overrides them. Such rows have no value.
SELECT name, context, CASE WHEN source IN ('configuration file', 'command line', 'environment variable')
  THEN current_setting(name) ELSE '' END, source NOT IN ('configuration file', 'command line', 'environment variable')
FROM pg_settings
WHERE context <> 'internal' AND source NOT IN ('default', 'override')
ORDER BY name
