-- The range of each commit with a transaction ID, among the lost commits or among the others, latest first.
SELECT lsn::BIGINT - 1, lsn::BIGINT FROM (SELECT DISTINCT lsn FROM log WHERE xid = $1 AND xid <> 0) l
WHERE EXISTS (FROM gaps g WHERE g.relation IS NULL AND l.lsn > g.from_lsn AND l.lsn < g.to_lsn) = $2
ORDER BY lsn DESC
