-- Lists what needs attention after pg_upgrade has succeeded. $1 holds the configured settings of the old server, and $2 the
-- names of all its settings.
SELECT 'setting', key, 'obstacle', 'the new version does not have this setting; remove it from the configuration'
  FROM jsonb_each_text($1) WHERE key !~ '\.' AND current_setting(key, true) IS NULL
UNION ALL
SELECT 'removed settings', '', 'routine', 'the new server does not start if its configuration has one of these: '
         || string_agg(name, ', ' ORDER BY name)
  FROM unnest($2::text[]) name WHERE name !~ '\.' AND current_setting(name, true) IS NULL HAVING count(*) > 0
UNION ALL
SELECT 'extension', e.extname, CASE WHEN a.name IS NULL THEN 'obstacle' ELSE 'routine' END,
       CASE WHEN a.name IS NULL THEN 'the new version does not have this extension; install it for that version, or drop it'
            ELSE format('ALTER EXTENSION %I UPDATE would update it from %s to %s', e.extname, e.extversion, a.default_version) END
  FROM pg_extension e LEFT JOIN pg_available_extensions a ON a.name = e.extname
 WHERE e.extversion IS DISTINCT FROM a.default_version
UNION ALL
SELECT 'collation', name, 'obstacle',
       format('its version changes from %s to %s; rebuild the indexes that use it', old, new)
  FROM (SELECT 'default', datcollversion, pg_database_collation_actual_version(oid)
          FROM pg_database WHERE datname = current_database()
        UNION ALL
        SELECT collname, collversion, pg_collation_actual_version(oid)
          FROM pg_collation WHERE oid >= 16384 AND oid IN (SELECT unnest(indcollation) FROM pg_index)) c(name, old, new)
 WHERE old <> new
