-- Indexes that are invalid, have a twin or were never scanned. An index of a partitioned table counts as a whole.
-- $1 lists the locked tables, and $2 the indexes that replicas use.
, usage AS (
  SELECT coalesce(pg_partition_root(i.indexrelid), i.indexrelid)::oid AS oid,
    sum(pg_relation_size(i.indexrelid))::float8 AS bytes, sum(pg_stat_get_numscans(i.indexrelid))::float8 AS scans,
    count(*) FILTER (WHERE i.indexrelid = ANY ($2::oid[])) AS replica_scans,
    sum(pg_stat_get_blocks_fetched(i.indexrelid)) AS blocks,
    sum(pg_stat_get_tuples_inserted(t.oid) + pg_stat_get_tuples_updated(t.oid)
      - pg_stat_get_tuples_hot_updated(t.oid))::float8 AS writes
  FROM pg_index i JOIN relations t ON t.oid = i.indrelid
  WHERE t.oid <> ALL ($1::oid[]) GROUP BY 1
), indexes AS MATERIALIZED (
  SELECT i.*, c.label, c.relname, c.relkind, u.bytes, u.scans, u.replica_scans, u.blocks, u.writes,
    concat_ws(' ', indrelid, c.relam, indnkeyatts, indkey, indclass, indcollation, indoption,
      pg_get_expr(indexprs, indrelid), 'WHERE', pg_get_expr(indpred, indrelid)) AS shape,
    indisreplident OR indisclustered OR indexrelid IN (SELECT conindid FROM pg_constraint)
      OR indrelid IN (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e') AS required
  FROM pg_index i JOIN relations c ON c.oid = i.indexrelid JOIN usage u ON u.oid = c.oid
  WHERE indrelid <> ALL ($1::oid[])
), ranked AS ( -- of equal indexes, the first one is kept
  SELECT *, first_value(indexrelid) OVER equal AS kept, first_value(indisvalid) OVER equal AS kept_valid,
    first_value(indisunique AND indimmediate) OVER equal AS kept_unique,
    first_value(to_jsonb(indexes) -> 'indnullsnotdistinct') OVER equal
      IS NOT DISTINCT FROM to_jsonb(indexes) -> 'indnullsnotdistinct' AS same_nulls
  FROM indexes
  WINDOW equal AS (PARTITION BY shape ORDER BY indisvalid DESC, indisunique DESC, required DESC,
    scans + replica_scans DESC, indexrelid)
)
SELECT json_build_object('Object', label, 'Name', indexrelid::regclass, 'On', indrelid::regclass,
  'TableOID', indrelid::bigint, 'Valid', indisvalid, 'Required', required,
  'Bytes', bytes, 'Writes', writes, 'Blocks', blocks, 'Scans', scans + replica_scans,
  'ForeignKey', EXISTS (SELECT FROM pg_constraint WHERE contype = 'f' AND conrelid = indrelid AND indkey[0] = ANY (conkey)),
  'Partitioned', relkind = 'I', 'Unique', indisunique, 'Ready', indisready, 'Expression', indexprs IS NOT NULL,
  'Twin', CASE WHEN twin AND NOT required THEN kept::regclass END, 'Leftover', relname ~ '_cc(new|old)\d*$',
  'Unqualified', quote_ident(relname),
  'Method', substr(d, strpos(d, indrelid::regclass || ' USING ') + length(indrelid::regclass::text) + 1),
  'Missing', (SELECT json_agg(json_build_object('Table', p.oid::regclass, 'Partitioned', p.relkind = 'p') ORDER BY p.oid)
    FROM pg_inherits h JOIN pg_class p ON p.oid = h.inhrelid
    WHERE NOT indisvalid AND ranked.relkind = 'I' AND h.inhparent = indrelid AND NOT EXISTS (
      SELECT FROM pg_inherits a JOIN pg_index x ON x.indexrelid = a.inhrelid
      WHERE a.inhparent = ranked.indexrelid AND x.indrelid = p.oid)))
FROM ranked, pg_get_indexdef(indexrelid) d,
  LATERAL (SELECT kept <> indexrelid AND kept_valid AND (NOT indisunique OR kept_unique AND same_nulls) AS twin) t
WHERE NOT indisvalid OR bytes >= 128 << 10 AND (twin OR scans + replica_scans = 0) ORDER BY bytes DESC, label
