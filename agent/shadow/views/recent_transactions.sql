WITH counted AS MATERIALIZED (
  SELECT lsn, oid, max(version) AS version, max(xid) AS xid, max(commit_time) AS commit_time, count(*) AS changes,
    count(*) FILTER (op = 1) AS inserts, count(*) FILTER (op = 2) AS updates, count(*) FILTER (op = 3) AS deletes,
    count(*) FILTER (op = 4) AS truncates
  FROM log l
  WHERE op <= 4 AND l.xid <> 0 AND /*shown*/ AND l.commit_time > now() - INTERVAL 24 HOUR AND l.commit_time /*within*/
  GROUP BY lsn, oid
), actual AS (
  SELECT DISTINCT oid, minute_of(commit_time) AS bucket FROM counted
), stored AS (
  FROM expectations WHERE bucket > now() - INTERVAL 25 HOUR
), expected AS (
  /*views/expected.sql*/
), scored AS (
  -- A transaction gets its share of the minute's excess, so that small ones beside an accident do not stand out.
  SELECT c.*, surprise_of(greatest(total, e.expected), e.bucket, e.expected, e.lo, e.hi) * changes / total AS surprise
  FROM (SELECT *, sum(changes) OVER (PARTITION BY oid, minute_of(commit_time)) AS total FROM counted) c
  LEFT JOIN expected e ON e.oid = c.oid AND e.bucket = minute_of(c.commit_time)
)
SELECT commit_time, xid, lsn, sum(changes)::BIGINT AS changes, sum(inserts)::BIGINT AS inserts,
  sum(updates)::BIGINT AS updates, sum(deletes)::BIGINT AS deletes, sum(truncates)::BIGINT AS truncates,
  string_agg(s.relation, ', ' ORDER BY s.relation) AS relations, max(surprise) AS surprise,
  'SELECT statement FROM foreshadow.undo(' || xid || ')' AS undo
FROM scored c JOIN shapes s USING (oid, version)
WHERE NOT EXISTS (FROM gaps g WHERE g.relation IS NULL AND c.lsn > g.from_lsn AND c.lsn < g.to_lsn)
GROUP BY commit_time, xid, lsn
