-- The tables that changed after position $1 and up to $2, and whether a renewal found the change. $3 and $4 are the
-- same bounds as times, or in the year 1 if the user gave positions.
SELECT DISTINCT oid::BIGINT, false FROM log WHERE lsn > $1 AND lsn <= $2
UNION
SELECT oid::BIGINT, true FROM renewals
WHERE CASE WHEN year($3::TIMESTAMPTZ) > 1 THEN read_at > $3 ELSE lsn > $1 END
  AND CASE WHEN year($4::TIMESTAMPTZ) > 1 THEN read_at <= $4 ELSE lsn <= $2 END
