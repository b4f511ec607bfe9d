-- A year of the log: %[1]d changes of ten tables, four in each transaction, and what was expected of each table in every minute
-- of the last month. Their rows are left out.
INSERT INTO changes (n, kind, lsn, seq, commit_time, xid, oid, version, op, bytes)
  SELECT 0, 0, 1000 + i // 4, i %% 4, make_timestamptz(%[2]d + (i // 4) * (4 * 365 * 86400000000 // %[1]d)), i // 4, 9 + i %% 10, 1, 2, 100
  FROM range(%[1]d) AS r(i);
-- Of the first table 25,000 rows, each with two versions that were made at different times of the year.
INSERT INTO h9_1 SELECT i, 1000 + 5 * i, 1000 + 5 * (i + %[1]d // 40) FROM range(25000) AS r(i);
INSERT INTO b9_1 SELECT c0, hi FROM h9_1;
INSERT INTO expectations
  SELECT 9 + i %% 10, time_bucket(INTERVAL '1 minute', make_timestamptz(%[2]d + 335 * 86400000000 + i // 10 * 60000000)), 1, 5, 1, 9
  FROM range(30 * 1440 * 10) AS r(i);
CHECKPOINT;
