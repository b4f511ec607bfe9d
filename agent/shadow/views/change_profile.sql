WITH actual AS (
  SELECT oid, minute_of(commit_time) AS bucket, count(*) FILTER (op = 1) AS inserts,
    count(*) FILTER (op = 2) AS updates,
    count(*) FILTER (op = 3) AS deletes, sum(bytes)::BIGINT AS bytes, count(*) AS n
  FROM log l WHERE l.oid IN (/*readable*/) AND /*shown*/ AND commit_time /*within*/ GROUP BY oid, bucket
), stored AS (
  FROM expectations WHERE (oid IN (/*readable*/) OR oid = 4294967295) AND bucket /*within*/
    -- never without a condition: see the design of agent/shadow/duckdb
    AND bucket <= (SELECT max(commit_time) FROM (
      (SELECT commit_time FROM changes WHERE commit_time IS NOT NULL ORDER BY 1 DESC LIMIT 1)
      UNION ALL (SELECT commit_time FROM older_log WHERE commit_time IS NOT NULL ORDER BY 1 DESC LIMIT 1)))
), expected AS (
  /*views/expected.sql*/
), names AS (SELECT oid, arg_max(relation, version) AS relation FROM shapes GROUP BY oid)
SELECT names.relation, coalesce(a.bucket, e.bucket) AS bucket, coalesce(a.inserts, 0) AS inserts, coalesce(a.updates,
  0) AS updates,
  coalesce(a.deletes, 0) AS deletes, coalesce(a.bytes, 0) AS bytes, e.run_id AS forecast_run, e.expected, e.lo, e.hi,
  surprise_of(coalesce(a.n, 0), e.bucket, e.expected, e.lo, e.hi) AS surprise
FROM actual a FULL JOIN expected e ON e.oid = a.oid AND e.bucket = a.bucket
JOIN names ON names.oid = coalesce(a.oid, e.oid)
