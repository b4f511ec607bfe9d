-- The last commit up to a time ($1) before the first one of a later time ($2), and whether others up to that time follow. It is
-- not before $3.
SELECT max(lsn) FILTER (lsn < $2), max(commit_time) FILTER (lsn < $2), max(lsn) > $2
FROM log WHERE commit_time <= $1 AND lsn >= $3
