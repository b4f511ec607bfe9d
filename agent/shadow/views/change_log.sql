WITH stored AS (FROM expectations WHERE bucket /*within*/), actual AS (
  SELECT oid, minute_of(commit_time) AS bucket, count(*) AS n FROM log WHERE commit_time /*within*/ GROUP BY oid, bucket
), counted AS (
  SELECT e.oid, e.bucket, e.run_id, surprise_of(a.n, e.bucket, e.expected, e.lo, e.hi) AS surprise
  FROM actual a JOIN (/*views/expected.sql*/) e ON e.oid = a.oid AND e.bucket = a.bucket
)
SELECT l.commit_time, l.lsn, l.seq, l.xid, s.relation, ['insert', 'update', 'delete', 'truncate', 'message',
  'ddl'][l.op] AS transaction_type,
  -- a user's condition may run before the final filter, and its error would reveal the values
  CASE WHEN /*shown*/ THEN l.pk END AS primary_key, CASE WHEN /*shown*/ THEN l.before END AS before,
  CASE WHEN /*shown*/ THEN l.after END AS after,
  l.unknown AS unknown_columns, l.version AS schema_version, c.run_id AS forecast_run, c.surprise,
  /*primary*/ AS primary_lsn
FROM log l LEFT JOIN shapes s ON s.oid = l.oid AND s.version = l.version
LEFT JOIN counted c ON c.oid = l.oid AND c.bucket = minute_of(l.commit_time)
WHERE l.oid IN (/*readable*/) AND /*shown*/
