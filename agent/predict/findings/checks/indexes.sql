-- Invalid, duplicate and unused indexes. An index of a partitioned table is judged as a whole.
, usage AS (
  SELECT coalesce(pg_partition_root(i.indexrelid), i.indexrelid)::oid AS oid,
    sum(pg_relation_size(i.indexrelid))::float8 AS bytes, sum(pg_stat_get_numscans(i.indexrelid))::float8 AS scans,
    sum(coalesce((j -> 'Scans' ->> i.indexrelid::text)::float8, 0)) AS replica_scans,
    sum(pg_stat_get_blocks_fetched(i.indexrelid)) AS blocks,
    sum(pg_stat_get_tuples_inserted(t.oid) + pg_stat_get_tuples_updated(t.oid)
      - pg_stat_get_tuples_hot_updated(t.oid))::float8 AS writes
  FROM pg_index i JOIN relations t ON t.oid = i.indrelid, arguments
  WHERE t.oid NOT IN (SELECT oid FROM locked) GROUP BY 1
), indexes AS MATERIALIZED (
  SELECT i.*, c.label, c.relname, c.relkind, u.bytes, u.scans, u.replica_scans, u.blocks, u.writes,
    concat_ws(' ', indrelid, c.relam, indnkeyatts, indkey, indclass, indcollation, indoption,
      pg_get_expr(indexprs, indrelid), 'WHERE', pg_get_expr(indpred, indrelid)) AS shape,
    indisreplident OR indisclustered OR indexrelid IN (SELECT conindid FROM pg_constraint)
      OR indrelid IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e') AS required
  FROM pg_index i JOIN relations c ON c.oid = i.indexrelid JOIN usage u ON u.oid = c.oid
  WHERE indrelid NOT IN (SELECT oid FROM locked)
), ranked AS ( -- of equal indexes, the first one is kept
  SELECT *, first_value(indexrelid) OVER equal AS kept, first_value(indisvalid) OVER equal AS kept_valid,
    first_value(indisunique AND indimmediate) OVER equal AS kept_unique,
    first_value(to_jsonb(indexes) -> 'indnullsnotdistinct') OVER equal
      IS NOT DISTINCT FROM to_jsonb(indexes) -> 'indnullsnotdistinct' AS same_nulls
  FROM indexes
  WINDOW equal AS (PARTITION BY shape ORDER BY indisvalid DESC, indisunique DESC, required DESC,
    scans + replica_scans DESC, indexrelid)
), replicas AS (
  SELECT greatest((SELECT count(*) FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid) WHERE a.datid IS NULL),
    (SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'physical'), (j ->> 'Observed')::int) AS known,
    (j ->> 'Replicas')::int - coalesce((j -> 'Scans' ->> 'young')::int, 0) AS read FROM arguments
), judged AS (
  SELECT r.*, twin, CASE
    WHEN NOT indisvalid THEN CASE WHEN NOT EXISTS (SELECT FROM pg_stat_progress_create_index p -- unless it is being built
      JOIN pg_locks l ON l.pid = p.pid AND l.relation = r.indrelid) THEN 'invalid_index' END
    WHEN required THEN NULL
    WHEN twin THEN CASE WHEN bytes >= 128 << 10 THEN 'duplicate_index' END
    WHEN scans + replica_scans = 0 AND bytes >= 1 << 20 AND NOT indisunique AND NOT pg_is_in_recovery()
      -- Deleting a referenced row needs an index on the foreign key, even if that happens rarely.
      AND NOT EXISTS (SELECT FROM pg_constraint WHERE contype = 'f' AND conrelid = indrelid AND indkey[0] = ANY (conkey))
    THEN CASE WHEN (j ->> 'Observed')::int > 0 AND read < known THEN 'unknown'
      -- Every write touches the index, so an index with fewer block accesses is younger than the statistics.
      WHEN (j ->> 'MinSeconds')::float8 = 0 OR seconds >= (j ->> 'MinSeconds')::float8 AND writes >= 1000
        AND blocks >= writes THEN 'unused_index' ELSE 'young' END
    END AS kind
  FROM ranked r, arguments, period, replicas,
    LATERAL (SELECT kept <> indexrelid AND kept_valid AND (NOT indisunique OR kept_unique AND same_nulls) AS twin) t
)
(SELECT json_build_object('Kind', kind, 'Object', label, 'Name', indexrelid::regclass, 'On', indrelid::regclass,
  'Severity', CASE kind WHEN 'invalid_index' THEN 'warning' ELSE 'info' END, 'Bytes', bytes, 'Writes', writes,
  'Partitioned', relkind = 'I', 'Unique', indisunique, 'Ready', indisready, 'Expression', indexprs IS NOT NULL,
  'Twin', CASE WHEN twin AND NOT required THEN kept::regclass END, 'Leftover', relname ~ '_cc(new|old)\d*$',
  'Standby', pg_is_in_recovery(),
  'Unqualified', quote_ident(relname), 'Days', floor(seconds / 86400), 'Replicas', known, 'ReplicasRead', read,
  'Method', substr(d, strpos(d, indrelid::regclass || ' USING ') + length(indrelid::regclass::text) + 1),
  'Missing', (SELECT json_agg(json_build_object('Table', p.oid::regclass, 'Schema', p.relnamespace::regnamespace,
      'Partitioned', p.relkind = 'p', 'Name', quote_ident(left(p.relname, 45) || '_' || indexrelid || '_idx')) ORDER BY p.oid)
    FROM pg_inherits h JOIN pg_class p ON p.oid = h.inhrelid
    WHERE NOT indisvalid AND judged.relkind = 'I' AND h.inhparent = indrelid AND NOT EXISTS (
      SELECT FROM pg_inherits a JOIN pg_index x ON x.indexrelid = a.inhrelid
      WHERE a.inhparent = judged.indexrelid AND x.indrelid = p.oid)))
FROM judged, period, replicas, pg_get_indexdef(indexrelid) d WHERE kind NOT IN ('young', 'unknown') ORDER BY bytes DESC, label)
UNION ALL
SELECT json_build_object('Note', format('Indexes without a scan, but not observed for long enough to call them unused: '
  '%s (%s), such as %s. The statistics cover %s days. To list them anyway, use --min-statistics 0d.', count(*),
  pg_size_pretty(sum(bytes)::numeric), (array_agg(label ORDER BY bytes DESC))[1], floor(min(seconds) / 86400)))
FROM judged, period WHERE kind = 'young' HAVING count(*) > 0
UNION ALL
SELECT json_build_object('Note', format('Indexes without a known scan, which are not called unused because the statistics '
  'of %s of %s standbys are missing or too recent: %s, such as %s.', min(known - read), min(known), count(*),
  (array_agg(label ORDER BY bytes DESC))[1]))
FROM judged, replicas WHERE kind = 'unknown' HAVING count(*) > 0
