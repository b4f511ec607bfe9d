SELECT l.commit_time, l.xid, l.lsn, /*primary*/ AS primary_lsn, count(*) AS changes,
  string_agg(DISTINCT s.relation, ', ' ORDER BY s.relation) AS relations, l.noticed_at, l.certain
FROM (
  SELECT l.commit_time, l.xid, l.lsn, l.oid, l.version, min(g.noticed_at) AS noticed_at,
    bool_or(g.reason NOT LIKE '%no timeline history says%') AS certain
  FROM log l JOIN gaps g ON g.relation IS NULL AND l.lsn > g.from_lsn AND l.lsn < g.to_lsn
  WHERE l.xid <> 0 AND l.oid IN (/*readable*/) AND /*shown*/
  GROUP BY l.commit_time, l.xid, l.lsn, l.seq, l.oid, l.version
) l LEFT JOIN shapes s ON s.oid = l.oid AND s.version = l.version
GROUP BY l.commit_time, l.xid, l.lsn, l.noticed_at, l.certain
