-- Returns the fields of Activity. The counters of a partitioned table are those of its partitions. No table is locked.
WITH counters AS (
  SELECT relation, sum(seq_scan + coalesce(idx_scan, 0))::float8 AS scans, sum(n_tup_ins)::float8 AS inserts,
         sum(n_tup_del)::float8 AS deletes
    FROM pg_stat_user_tables, LATERAL (SELECT relid UNION SELECT pg_partition_root(relid)::oid) owners (relation)
   GROUP BY 1
), checks AS (
  SELECT scanned AS relation, sum(CASE WHEN by_insert THEN inserts ELSE deletes END) AS checks
    FROM pg_constraint,
         LATERAL (VALUES (confrelid, conrelid, true), (conrelid, confrelid, false)) k (scanned, written, by_insert)
    JOIN counters ON relation = written
   WHERE contype = 'f' AND conparentid = 0
   GROUP BY 1
)
SELECT format('%I.%I', nspname, relname), nspname::text, relname::text, relispartition,
       coalesce(scans, 'Infinity'), coalesce(inserts, 'Infinity'), coalesce(checks, 0),
       (SELECT json_agg(json_build_object('Name', attname, 'Number', attnum, 'TypeOID', atttypid::int8))
          FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  LEFT JOIN counters ON counters.relation = c.oid
  LEFT JOIN checks ON checks.relation = c.oid
 WHERE relkind IN ('r', 'p', 'm', 'v', 'f') AND c.oid >= 16384 AND relpersistence <> 't'
   AND current_setting('server_version_num')::int >= 180000
 ORDER BY 1
