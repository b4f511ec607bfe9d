-- Lists the cluster managers that would revert a switchover made without them, those with a trace first. A trace is a
-- current session, setting or slot. Roles and schemas are not evidence, because a restored backup has them too. file is a
-- file that the manager keeps, relative to the data directory.
WITH patroni AS (
  SELECT (SELECT 'a session of ' || application_name FROM pg_stat_activity WHERE application_name LIKE 'Patroni%' LIMIT 1) AS trace
)
SELECT name, coalesce(found, ''), file, hint FROM patroni p, LATERAL (VALUES
  (1, 'CloudNativePG', (SELECT 'archive_command ' || c FROM current_setting('archive_command') c WHERE c LIKE '/controller/manager %'), '',
    'Set successor.cloudnativepg to the name of its cluster, or use kubectl cnpg promote CLUSTER INSTANCE.'),
  (2, 'Crunchy Postgres for Kubernetes', (SELECT p.trace FROM pg_roles WHERE rolname = '_crunchyrepl'), '',
    'Switch with it: set spec.patroni.switchover of the PostgresCluster and trigger it with its annotation trigger-switchover.'),
  (3, 'the Zalando operator', (SELECT p.trace FROM pg_roles WHERE rolname = 'robot_zmon'), '',
    'Switch with it: patronictl switchover, in one of its pods.'),
  (4, 'Patroni', p.trace, 'patroni.dynamic.json', 'Set successor.patroni to the URL of its REST API, or use patronictl switchover.'),
  (5, 'repmgr', coalesce(
      (SELECT 'shared_preload_libraries ' || l FROM current_setting('shared_preload_libraries') l WHERE l ~ '\mrepmgr\M'),
      (SELECT 'slot ' || min(slot_name::text) FROM pg_replication_slots WHERE slot_name LIKE 'repmgr\_slot\_%')), '',
    'Switch with it: repmgr standby switchover, on the standby.'),
  (6, 'pg_auto_failover', NULL, 'postgresql-auto-failover.conf', 'Switch with it: pg_autoctl perform switchover.'),
  (7, 'Stolon', NULL, '../dbstate', 'Switch with it: stolonctl failkeeper KEEPER, with the name of the primary''s keeper.')
) m (rank, name, found, file, hint)
ORDER BY found IS NULL, rank
