-- The range of the commits that the primary lost most recently.
SELECT g.from_lsn::BIGINT, max(l.lsn)::BIGINT
FROM gaps g JOIN log l ON l.lsn > g.from_lsn AND l.lsn < g.to_lsn
WHERE g.relation IS NULL GROUP BY g.from_lsn, g.to_lsn ORDER BY g.to_lsn DESC LIMIT 1
