-- A server that 500 teams have shared for 200 days. Low-numbered teams are the busiest.
SELECT setseed(0);
CREATE TEMPORARY TABLE series AS
SELECT n, (extract(epoch FROM now()) * 1000)::bigint - (50000 - n) * 345000::bigint AS created,
       CASE team WHEN 20 THEN 'default' ELSE 'team-' || team END AS workspace
FROM (SELECT n, 1 + floor(500 * random() ^ 2) AS team FROM generate_series(1, 50000) n) teams;

INSERT INTO workspaces (name) SELECT DISTINCT workspace FROM series ON CONFLICT DO NOTHING;

INSERT INTO experiments (name, workspace, artifact_location, lifecycle_stage, creation_time, last_update_time)
SELECT 'study-' || n, workspace, 'artifacts/study-' || n, CASE n % 17 WHEN 0 THEN 'deleted' ELSE 'active' END,
       created, created
FROM series;

INSERT INTO evaluation_datasets (dataset_id, name, workspace, digest, created_time, last_update_time)
SELECT 'd-' || md5(n::text), 'questions-' || n, workspace, left(md5(n::text), 8), created, created FROM series;

INSERT INTO webhooks (webhook_id, name, workspace, url, status, creation_timestamp, last_updated_timestamp)
SELECT md5(n::text), 'hook-' || n, workspace, 'https://example.org/' || n, 'DISABLED', created, created FROM series;

INSERT INTO webhook_events (webhook_id, entity, action) SELECT webhook_id, 'model_version', 'created' FROM webhooks;

-- The tables of runs are large enough already, but a few runs have far more metrics and parameters than the others.
CREATE TEMPORARY VIEW long_runs AS SELECT run_uuid, start_time FROM runs WHERE name LIKE 'run-%000';

INSERT INTO metrics (key, value, timestamp, run_uuid, step, is_nan)
SELECT 'metric-1', random(), start_time + n * 3000, run_uuid, n, false FROM long_runs, generate_series(11, 2000) n;

INSERT INTO params (key, value, run_uuid)
SELECT 'parameter-' || n, random(), run_uuid FROM long_runs, generate_series(9, 200) n;
