-- A large installation over 200 days. Names consist of invented words, and low-numbered keys are the busiest.
CREATE FUNCTION pg_temp.word(n int) RETURNS text RETURN translate(left(md5(n::text), 7), '0123456789', 'ghiklmnors');

SELECT setseed(0);
CREATE TEMPORARY TABLE series AS
SELECT n, md5(n::text)::uuid AS id, now() - (50001 - n) * interval '345 seconds' AS created,
       pg_temp.word(n % 1999) || '-' || n AS name, 1 + floor(5000 * random() ^ 3)::int AS busy, random() AS chance
FROM generate_series(1, 50000) n;

INSERT INTO work_pool (id, name, type) SELECT id, name, 'process' FROM series WHERE n <= 500;
INSERT INTO work_queue (id, name, work_pool_id, priority, created, updated)
SELECT id, name, md5((1 + n % 500)::text)::uuid, 1 + n / 500, created, created FROM series;

-- Each deployment's infrastructure used to be stored as an anonymous block.
INSERT INTO block_type (id, name, slug) VALUES (lpad('1', 32, '0')::uuid, 'Cluster', 'cluster');
INSERT INTO block_schema (id, checksum, block_type_id) SELECT id, 'sha256:1', id FROM block_type WHERE slug = 'cluster';
INSERT INTO block_document (id, name, is_anonymous, block_type_name, block_type_id, block_schema_id, created, updated)
SELECT series.id, CASE WHEN chance < 0.9 THEN 'anonymous-' || series.id ELSE series.name END, chance < 0.9, 'Cluster',
       block_type.id, block_type.id, series.created, series.created
FROM series, block_type WHERE slug = 'cluster';

INSERT INTO flow (id, name, created, updated) SELECT id, name, created, created FROM series WHERE n > 1000;
INSERT INTO deployment (id, name, flow_id, work_queue_id, work_queue_name, paused, entrypoint, created, updated)
SELECT s.id, s.name, s.id, queue.id, queue.name, s.chance < 0.02, 'flows.py:main', s.created, s.created
FROM series s JOIN series queue ON queue.n = s.busy WHERE s.n > 1000 ORDER BY s.n;

INSERT INTO flow_run (id, name, flow_id, deployment_id, work_queue_id, work_queue_name, infrastructure_document_id,
                      state_type, state_name, run_count, auto_scheduled, created, updated, expected_start_time,
                      start_time, end_time, state_timestamp)
SELECT s.id, s.name, d.id, d.id, d.work_queue_id, d.work_queue_name, d.id, upper(state)::state_type, state, 1, true,
       s.created, s.created, s.created, s.created, s.created + interval '1 minute', s.created + interval '1 minute'
FROM series s JOIN deployment d ON d.id = md5((1000 + s.busy)::text)::uuid,
LATERAL (SELECT CASE WHEN chance < 0.005 THEN 'Crashed' WHEN chance < 0.06 THEN 'Failed' ELSE 'Completed' END) x (state)
WHERE n > 15000 ORDER BY n;

INSERT INTO task_run (name, flow_run_id, task_key, dynamic_key, state_type, state_name, run_count, created, updated,
                      expected_start_time, start_time, end_time, state_timestamp)
SELECT name, id, name, '0', state_type, state_name, 1, created, updated, start_time, start_time, end_time, end_time
FROM flow_run WHERE auto_scheduled ORDER BY created;

-- The scheduler has already created the next three runs of 500 monthly schedules.
INSERT INTO deployment_schedule (deployment_id, schedule, active)
SELECT id, '{"cron": "0 0 1 * *", "timezone": "UTC", "day_or": true}', true FROM series WHERE n BETWEEN 1001 AND 1500;

INSERT INTO flow_run (name, flow_id, deployment_id, work_queue_id, work_queue_name, state_type, state_name,
                      auto_scheduled, expected_start_time, next_scheduled_start_time)
SELECT d.name || '-' || n, flow_id, d.id, work_queue_id, work_queue_name, 'SCHEDULED', 'Scheduled', true, due, due
FROM deployment d JOIN deployment_schedule s ON s.deployment_id = d.id, generate_series(1, 3) n,
LATERAL (SELECT date_trunc('month', now()) + n * interval '1 month') x (due);

INSERT INTO artifact (key, type, data, flow_run_id, created, updated)
SELECT 'report-' || busy, 'markdown', to_json('Loaded ' || n || ' rows'), id, created, created FROM series;

-- Twenty runs have each logged 4,000 lines over some hours.
INSERT INTO log (name, level, flow_run_id, message, timestamp, created, updated)
SELECT 'prefect.flow_runs', 20, id, 'Processed batch ' || line, logged, logged, logged
FROM flow_run, generate_series(1, 4000) line, LATERAL (SELECT start_time + line * interval '10 seconds') x (logged)
WHERE id IN (SELECT id FROM series WHERE n <= 15000 AND n % 750 = 1) ORDER BY logged;
