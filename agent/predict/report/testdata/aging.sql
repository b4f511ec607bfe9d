-- Two tables with two years of rows that never change, and one whose rows do.
CREATE TABLE users (id int PRIMARY KEY);
INSERT INTO users VALUES (1);
CREATE TABLE log (id bigserial PRIMARY KEY, user_id int REFERENCES users, created_at timestamptz DEFAULT now(), line text);
GRANT INSERT ON log TO reader;
INSERT INTO log (user_id, created_at, line)
  SELECT 1, now() - i * interval '1 hour', repeat('x', 200) FROM generate_series(17520, 1, -1) i;
CREATE TABLE metrics (created_at date, line text) PARTITION BY RANGE (created_at);
DO $$DECLARE q date;
BEGIN
  FOR q IN SELECT generate_series(date_trunc('quarter', now() - interval '2 years'), now() + interval '1 year', '3 months') LOOP
    EXECUTE format('CREATE TABLE %I PARTITION OF metrics FOR VALUES FROM (%L) TO (%L)', to_char(q, '"metrics_"YYYY"q"Q'), q,
      (q + interval '3 months')::date);
  END LOOP;
END$$;
INSERT INTO metrics SELECT created_at, line FROM log;
CREATE TABLE edited AS SELECT created_at, line FROM log;
UPDATE edited SET line = '' WHERE ctid = '(0,1)';
ANALYZE;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO nobody;
