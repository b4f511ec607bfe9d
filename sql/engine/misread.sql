-- Finds a permanent table that this transaction has scanned, among the tables it has locked. Extension tables do have
-- their rows if the mirror copies them as configuration tables, or if CREATE EXTENSION created them here instead of the
-- OID-preserving dump.
SELECT t.oid::pg_catalog.regclass::text
FROM pg_catalog.pg_lock_status() l LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = l.relation
JOIN pg_catalog.pg_class t ON t.oid = coalesce(i.indrelid, l.relation)
WHERE l.pid = pg_catalog.pg_backend_pid() AND l.relation >= 16384 AND t.relpersistence <> 't'
  AND pg_catalog.pg_stat_get_xact_numscans(l.relation) > 0
  AND t.oid::text <> ALL (pg_catalog.string_to_array(
    coalesce(pg_catalog.current_setting('foreshadow.configuration_tables', true), ''), ' '))
  AND NOT (pg_catalog.current_setting('foreshadow.extension_rows', true) IS NOT NULL AND EXISTS (SELECT
    FROM pg_catalog.pg_depend d WHERE d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.objid = t.oid
    AND d.deptype = 'e'))
LIMIT 1
