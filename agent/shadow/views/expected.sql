-- The latest of the expectations in "stored" for each table and minute. One row with the OID measurements.IdleTables
-- stands for all tables that were expected to be idle; it applies to those that "actual" lists.
SELECT oid, bucket, max(run_id) AS run_id, arg_max(expected, run_id) AS expected, arg_max(lo, run_id) AS lo,
  arg_max(hi, run_id) AS hi
FROM (
  FROM stored WHERE oid <> 4294967295
  UNION ALL
  SELECT a.oid, idle.* EXCLUDE (oid) FROM actual a ANTI JOIN stored s ON s.oid = a.oid AND s.bucket = a.bucket
  JOIN stored idle ON idle.oid = 4294967295 AND idle.bucket = a.bucket WHERE a.oid <> 0)
GROUP BY oid, bucket
