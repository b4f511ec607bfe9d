-- The writes of each transaction, as tables and kinds of change in order of first occurrence. With many changes, every
-- n-th transaction is sampled, so that about a million changes are read. The examples have a line for each of some
-- transactions, with the positions of these first occurrences. They are among about the last 200,000 changes, which
-- begin at the time in the last column.
WITH part AS (
  SELECT 1 + count(*) // 1000000 AS n,
    make_timestamptz(epoch_us(max(commit_time))
      - ((epoch_us(max(commit_time)) - epoch_us(min(commit_time))) * least(1, 200000 / count(*)))::BIGINT) AS recent
  FROM log WHERE commit_time >= $1
), writes AS (
  SELECT xid, oid, op, min(seq) AS first, min(lsn) FILTER (commit_time >= recent) AS lsn FROM log, part
  WHERE commit_time >= $1 AND op <= 3 AND xid IS NOT NULL AND xid % n = 0 GROUP BY ALL
), named AS (
  SELECT xid, lsn, first, ['insert ', 'update ', 'delete '][op] || relation AS what
  FROM writes JOIN (SELECT oid, arg_max(relation, version) AS relation FROM shapes GROUP BY oid) USING (oid)
), sorted AS (
  SELECT xid, min(lsn) AS lsn, list_sort(list({'first': first, 'what': what})) AS steps FROM named GROUP BY xid
), transactions AS (
  SELECT xid, array_to_string([s.what FOR s IN steps], chr(10)) AS writes,
    CASE WHEN lsn IS NOT NULL THEN array_to_string([lsn || '/' || s.first FOR s IN steps], ' ') END AS positions
  FROM sorted)
SELECT writes, count(*) * (SELECT n FROM part),
  coalesce(array_to_string(arg_min(positions, hash(xid), 64) FILTER (positions IS NOT NULL), chr(10)), '') AS examples,
  (SELECT recent FROM part)
FROM transactions GROUP BY writes ORDER BY 2 DESC, 1 LIMIT $2
