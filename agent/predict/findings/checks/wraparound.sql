-- What keeps old transaction IDs or multixacts from being frozen. The statements of sessions are not read, because not
-- every role may see them.
, asked AS (
  SELECT j ->> 'Kind' = 'multixacts' AS multi, (j ->> 'Healthy')::bool AS healthy, current_setting(CASE j ->> 'Kind'
    WHEN 'multixacts' THEN 'autovacuum_multixact_freeze_max_age' ELSE 'autovacuum_freeze_max_age' END)::float8 AS freeze
  FROM arguments
), holders AS (
  SELECT h.* FROM asked, (
    SELECT 'slot' AS what, slot_name::text AS name, database::text, NULL AS xid, active,
      greatest(age(xmin), age(catalog_xmin)) AS age, false AS forgotten
    FROM pg_replication_slots
    UNION ALL
    SELECT 'prepared', gid, database, NULL, database <> current_database(), age(transaction),
      prepared < now() - interval '1 day'
    FROM pg_prepared_xacts
    UNION ALL
    SELECT 'session', pid::text, datname, x::text, false, age(x), false FROM pg_stat_activity,
      LATERAL (SELECT CASE WHEN age(backend_xid) >= coalesce(age(backend_xmin), 0) THEN backend_xid ELSE backend_xmin END x) o
    WHERE usesysid IS NOT NULL AND pid <> pg_backend_pid() AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)) h
  -- A snapshot that was taken while an older transaction runs has the same age, but is not the cause.
  WHERE (forgotten OR age > asked.freeze / 2) AND (what <> 'session' OR NOT EXISTS (
    SELECT FROM pg_prepared_xacts WHERE transaction::text = h.xid UNION ALL
    SELECT FROM pg_stat_activity WHERE backend_xid::text = h.xid AND pid::text <> h.name))
), old AS (
  SELECT coalesce(owner.oid, c.oid) AS oid, c.relpersistence = 't' AS temporary, max(a.age) AS age
  FROM pg_class c LEFT JOIN pg_class owner ON owner.reltoastrelid = c.oid, asked,
    LATERAL (SELECT CASE WHEN multi THEN mxid_age(c.relminmxid) ELSE age(c.relfrozenxid) END AS age) a
  WHERE c.relkind IN ('r', 'm', 't') AND c.relfrozenxid <> 0 AND a.age > asked.freeze GROUP BY 1, 2
)
SELECT json_build_object('Healthy', healthy, 'Multi', multi, 'Freeze', asked.freeze,
  'Severity', CASE WHEN (j ->> 'Current')::float8 > 1e9 OR j ->> 'Days' IS NOT NULL THEN 'critical' ELSE 'warning' END,
  'Holders', (SELECT json_agg(json_build_object('What', what, 'Name', name, 'Database', database, 'XID', xid,
    'Elsewhere', active, 'Age', age) ORDER BY age DESC, name) FROM holders),
  'Count', (SELECT count(*) FROM old),
  'Tables', ARRAY(SELECT oid::regclass::text FROM old WHERE NOT temporary ORDER BY age DESC, oid LIMIT 20),
  'Temporary', ARRAY(SELECT oid::regclass::text FROM old WHERE temporary ORDER BY age DESC LIMIT 5),
  'Running', (SELECT count(*) FROM pg_stat_progress_vacuum),
  'Databases', ARRAY(SELECT datname FROM pg_database WHERE datname <> current_database() AND datallowconn
    AND CASE WHEN multi THEN mxid_age(datminmxid) ELSE age(datfrozenxid) END > asked.freeze ORDER BY 1))
FROM asked, arguments WHERE NOT healthy OR NOT multi AND EXISTS (SELECT FROM holders)
