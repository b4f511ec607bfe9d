-- About a million rows: 20,000 runs of 1,000 experiments over 140 days, with traces and models.
CREATE TEMPORARY VIEW series AS
SELECT n, (extract(epoch FROM now()) * 1000)::bigint - (20000 - n) * 600000::bigint AS created
FROM generate_series(1, 20000) n;

INSERT INTO experiments (name, artifact_location, lifecycle_stage, creation_time, last_update_time)
SELECT 'experiment-' || n, 'artifacts/' || n, 'active', created, created FROM series WHERE n <= 1000;

INSERT INTO runs (run_uuid, name, source_type, source_name, entry_point_name, user_id, status, start_time, end_time,
                  source_version, lifecycle_stage, artifact_uri, experiment_id)
SELECT md5(n::text), 'run-' || n, 'UNKNOWN', '', '', 'user' || n % 40, 'FINISHED', created, created + 60000,
       '', 'active', 'artifacts/' || md5(n::text), 1 + n % 1000
FROM series;

INSERT INTO metrics (key, value, timestamp, run_uuid, step, is_nan)
SELECT 'metric-' || n % 3, random(), start_time + n * 1000, run_uuid, n / 3, false FROM runs, generate_series(0, 32) n;

INSERT INTO latest_metrics (key, value, timestamp, run_uuid, step, is_nan)
SELECT key, value, timestamp, run_uuid, step, is_nan FROM metrics WHERE step = 10;

INSERT INTO params (key, value, run_uuid)
SELECT 'parameter-' || n, random(), run_uuid FROM runs, generate_series(1, 8) n;

INSERT INTO tags (key, value, run_uuid)
SELECT 'tag-' || n, md5(run_uuid || n), run_uuid FROM runs, generate_series(1, 3) n;

INSERT INTO trace_info (request_id, experiment_id, timestamp_ms, execution_time_ms, status)
SELECT md5('trace' || n), 1 + n % 1000, created, n % 900, 'OK' FROM series;

INSERT INTO trace_tags (key, value, request_id) SELECT 'mlflow.traceName', 'predict', request_id FROM trace_info;

INSERT INTO registered_models (name, creation_time, last_updated_time, description)
SELECT 'model-' || n, created, created, 'The best model of experiment ' || n FROM series WHERE n <= 1000;

INSERT INTO model_versions (name, version, creation_time, last_updated_time, current_stage, source, run_id, status)
SELECT 'model-' || 1 + n % 1000, 1 + (n - 1) / 1000, created, created, 'None', 'artifacts/' || n, md5(n::text), 'READY'
FROM series WHERE n <= 5000;
