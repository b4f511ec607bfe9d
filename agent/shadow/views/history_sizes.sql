WITH changed AS (
  SELECT oid, count(*) AS n, sum(bytes)::BIGINT AS bytes, min(commit_time) AS oldest FROM log l WHERE /*shown*/
  GROUP BY oid
), ended AS (SELECT oid, count(*) AS n, sum(bytes)::BIGINT AS bytes FROM (/*versions*/) GROUP BY oid)
SELECT s.relation, s.oid, coalesce(c.bytes, 0) + coalesce(e.bytes, 0) AS bytes, coalesce(c.n, 0) AS changes,
  coalesce(c.bytes, 0) AS change_bytes, coalesce(e.n, 0) AS versions, coalesce(e.bytes, 0) AS version_bytes,
  c.oldest AS oldest_change
FROM (SELECT oid, arg_max(relation, version) AS relation FROM shapes WHERE oid IN (/*readable*/) GROUP BY oid) s
LEFT JOIN changed c ON c.oid = s.oid LEFT JOIN ended e ON e.oid = s.oid
