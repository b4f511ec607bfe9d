-- Reading sizes locks the table, its indexes and its TOAST table. A table is skipped in this round if ACCESS EXCLUSIVE
-- is held or awaited on any of them.
WITH locked AS (
  SELECT coalesce(i.indrelid, l.relation) AS oid
    FROM pg_locks l LEFT JOIN pg_index i ON i.indexrelid = l.relation
   WHERE l.locktype = 'relation' AND l.mode = 'AccessExclusiveLock'),
t AS (
  SELECT c.oid, n.nspname || '.' || c.relname AS name, c.reltoastrelid, c.reltuples,
         coalesce(s.n_live_tup, 0) AS live, coalesce(s.n_dead_tup, 0) AS dead, coalesce(s.n_tup_ins, 0) AS ins,
           coalesce(s.n_tup_del, 0) AS del
    FROM pg_class c
    JOIN pg_namespace n ON n.oid = c.relnamespace
    LEFT JOIN pg_stat_user_tables s ON s.relid = c.oid
   WHERE c.relkind = 'r' AND c.relpersistence = 'p'
     AND n.nspname NOT IN ('pg_catalog', 'information_schema') AND n.nspname NOT LIKE 'pg\_%'
     AND NOT EXISTS (SELECT FROM locked l WHERE l.oid IN (c.oid, c.reltoastrelid))
   ORDER BY c.relpages DESC, c.oid
   LIMIT $1)
SELECT name, pg_table_size(oid)::float8, coalesce(pg_indexes_size(oid), 0)::float8,
       CASE WHEN reltoastrelid = 0 THEN 0 ELSE coalesce(pg_total_relation_size(reltoastrelid), 0) END::float8,
       CASE WHEN live <> 0 THEN live WHEN reltuples BETWEEN 0 AND 1e13 THEN reltuples ELSE 0 END::float8, dead::float8, ins::float8, del::float8
  FROM t
