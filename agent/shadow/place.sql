-- The shadow's position. $1 is a lower bound of the number of the measurements' last journal record.
SELECT n, commit_lsn, end_lsn, commit_time, changes, transactions, looked_lsn, looked_time, proof_lsn,
  greatest((SELECT max(n) FROM aside), $1), (SELECT value::BIGINT FROM meta WHERE key = 'expired')
FROM position
