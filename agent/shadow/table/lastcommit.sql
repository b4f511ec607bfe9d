-- The last commit up to a time ($1) before the first later commit (LSN $2), and whether other commits up to that time
-- follow. $3 is a lower bound of the result.
SELECT max(lsn) FILTER (lsn < $2), max(commit_time) FILTER (lsn < $2), max(lsn) > $2
FROM log WHERE commit_time <= $1 AND lsn >= $3
