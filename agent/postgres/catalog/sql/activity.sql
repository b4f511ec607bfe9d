-- Returns the fields of Activity. A partitioned table or index has the counters of its partitions. No table is locked.
WITH own AS (
  SELECT relid, seq_scan + coalesce(idx_scan, 0) AS scans, n_tup_ins, n_tup_upd, n_tup_del FROM pg_stat_user_tables
  UNION ALL SELECT indexrelid, idx_scan, 0, 0, 0 FROM pg_stat_user_indexes
), counters AS (
  SELECT relation, sum(scans)::float8 AS scans, sum(n_tup_ins)::float8 AS inserts, sum(n_tup_upd)::float8 AS updates,
         sum(n_tup_del)::float8 AS deletes, sum(relpages)::float8 AS pages
    FROM own JOIN pg_class c ON c.oid = relid,
         LATERAL (SELECT relid UNION SELECT pg_partition_root(relid)::oid) owners (relation)
   GROUP BY 1
), checks AS (
  SELECT scanned AS relation, sum(CASE WHEN by_insert THEN inserts ELSE deletes END) AS checks
    FROM pg_constraint,
         LATERAL (VALUES (confrelid, conrelid, true), (conrelid, confrelid, false)) k (scanned, written, by_insert)
    JOIN counters ON relation = written
   WHERE contype = 'f' AND conparentid = 0
   GROUP BY 1
)
SELECT c.oid, format('%I.%I', nspname, relname), nspname::text, relname::text, relkind IN ('i', 'I'),
       coalesce(nullif(pg_partition_root(c.oid)::oid, c.oid), 0), coalesce(pages, 0),
       coalesce(scans, 0), coalesce(inserts, 0), coalesce(updates, 0), coalesce(deletes, 0), coalesce(checks, 0)
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  LEFT JOIN counters ON counters.relation = c.oid
  LEFT JOIN checks ON checks.relation = c.oid
 WHERE relkind IN ('r', 'p', 'm', 'i', 'I') AND c.oid >= 16384 AND relpersistence <> 't' AND nspname <> 'pg_toast'
 ORDER BY 2
