-- At most $2 transactions after LSN $1, oldest first. Each row also has the total count, the last commit overall, and
-- the last commit up to $1. Times are microseconds since 1970.
WITH logged AS (
  SELECT lsn, xid, epoch_us(commit_time) AS committed, transaction_type || ' ' || relation AS change FROM ({log})
    WHERE relation IS NOT NULL
), changes AS (
  SELECT lsn, xid, max(committed) AS committed, change, count(*) AS n FROM logged WHERE lsn > $1::UBIGINT GROUP BY lsn, xid, change
), late AS (
  SELECT lsn, xid, max(committed) AS committed, string_agg(n || ' ' || change, ', ' ORDER BY change) AS changes
    FROM changes GROUP BY lsn, xid
)
SELECT lsn::VARCHAR, xid::VARCHAR, committed::VARCHAR, changes, (count(*) OVER ())::VARCHAR, (max(lsn) OVER ())::VARCHAR,
  (max(committed) OVER ())::VARCHAR, (SELECT max(committed) FROM logged WHERE lsn <= $1::UBIGINT)::VARCHAR
FROM late ORDER BY late.lsn LIMIT $2::BIGINT
