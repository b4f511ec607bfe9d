-- Detects a cluster manager from current sessions, settings and slots. Roles and schemas are not evidence, because a
-- restored backup has them too.
WITH patroni AS (SELECT application_name FROM pg_stat_activity WHERE application_name LIKE 'Patroni%' LIMIT 1)
SELECT name, trace FROM (
  SELECT 'CloudNativePG', 'archive_command ' || current_setting('archive_command')
  WHERE current_setting('archive_command') LIKE '/controller/manager %'
  UNION ALL
  SELECT CASE WHEN EXISTS (SELECT FROM pg_roles WHERE rolname = '_crunchyrepl') THEN 'Crunchy Postgres for Kubernetes'
    WHEN EXISTS (SELECT FROM pg_roles WHERE rolname = 'robot_zmon') THEN 'the Zalando operator' ELSE 'Patroni' END,
    format('a session of %s', application_name) FROM patroni
  UNION ALL
  SELECT 'repmgr', 'shared_preload_libraries ' || current_setting('shared_preload_libraries')
  WHERE current_setting('shared_preload_libraries') ~ '\mrepmgr\M'
  UNION ALL
  SELECT 'repmgr', 'slot ' || slot_name FROM pg_replication_slots WHERE slot_name LIKE 'repmgr\_slot\_%'
) m (name, trace)
LIMIT 1
