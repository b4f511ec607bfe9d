-- The last commit up to a time ($1), when commits of a later time ($2) that is not in the future ($3) precede it. The
-- change log is cut at the earliest point that leaves the fewest commits on the wrong side.
WITH votes AS (
  SELECT lsn, CASE WHEN any_value(commit_time) <= $1 THEN 1 ELSE -1 END AS vote FROM log
  WHERE (commit_time <= $1 OR commit_time > $2 AND commit_time <= $3)
    AND lsn BETWEEN (SELECT min(lsn) FROM log WHERE commit_time > $2 AND commit_time <= $3)
      AND (SELECT max(lsn) FROM log WHERE commit_time <= $1)
  GROUP BY lsn
), cuts AS (
  SELECT lsn, sum(vote) OVER (ORDER BY lsn) AS agreeing FROM votes
  UNION ALL SELECT min(lsn) - 1, 0 FROM votes
)
SELECT max(lsn), max(commit_time) FROM log
WHERE commit_time <= $1 AND lsn <= (SELECT lsn FROM cuts ORDER BY agreeing DESC, lsn LIMIT 1)
