-- The statistics target makes ANALYZE read every row, so that the statistics are the same in each run.
SET default_statistics_target = 400;
CREATE TABLE events AS
SELECT i AS id, i % 5000 AS account, CASE WHEN i % 10000 = 0 THEN 'failed' ELSE 'done' END AS state, i % 2 AS side,
       CASE WHEN i % 25000 = 0 THEN i / 12500 % 5 END AS rare, CASE WHEN i % 10 = 0 THEN i END AS sparse,
       now() - (100000 - i) * interval '5 minutes' AS created_at
  FROM generate_series(1, 100000) i;
ALTER TABLE events ADD PRIMARY KEY (id);
CREATE INDEX ON events (created_at);
CREATE INDEX ON events (state);
CREATE INDEX ON events (side);
CREATE INDEX ON events (rare);
CREATE INDEX ON events (sparse);
CREATE TABLE accounts AS SELECT generate_series(1, 20000) AS id;
ANALYZE events, accounts;
