-- Adds two partitioned tables to the shop: one by month, and one by a Unix time. Both have partitions for 45 more days.
SET ROLE shop_owner;
CREATE TABLE visits (created_at timestamptz PRIMARY KEY, path text NOT NULL) PARTITION BY RANGE (created_at);
CREATE TABLE readings (sensor integer, created bigint, PRIMARY KEY (sensor, created)) PARTITION BY RANGE (created);
DO $$
DECLARE
  month timestamptz;
BEGIN
  FOR month IN SELECT generate_series(date_trunc('month', now() - interval '150 days'), now() + '45 days', '1 month') LOOP
    EXECUTE format('CREATE TABLE %I PARTITION OF visits FOR VALUES FROM (%L) TO (%L)',
      'visits_' || to_char(month, 'YYYY_MM'), month, month + '1 month');
    EXECUTE format('CREATE TABLE %I PARTITION OF readings FOR VALUES FROM (%s) TO (%s)',
      'readings_' || to_char(month, 'YYYY_MM'), extract(epoch FROM month)::bigint,
      extract(epoch FROM month + '1 month')::bigint);
  END LOOP;
END $$;
INSERT INTO visits SELECT at, '/' || md5(at::text) FROM generate_series(now() - interval '150 days', now(), '5 min') at;
INSERT INTO readings SELECT 1, extract(epoch FROM created_at) FROM visits;
GRANT SELECT ON visits, readings TO analyst;
RESET ROLE;
ANALYZE visits, readings;
