-- About 420,000 rows: 1,000 flags with a year of events and their recent metrics.
INSERT INTO users (name, email, created_at, seen_at)
SELECT 'User ' || n, 'user' || n || '@example.org', now() - (1000 - n) * interval '8 hours', now()
FROM generate_series(1, 1000) n;

INSERT INTO role_user (role_id, user_id, project)
SELECT roles.id, users.id, 'default' FROM roles, users WHERE roles.name = 'Editor' AND users.id > 0;

INSERT INTO features (name, description, created_at, created_by_user_id)
SELECT 'flag-' || id, 'Enables experiment ' || id, created_at, id FROM users WHERE id > 0;

INSERT INTO feature_environments (environment, feature_name, enabled)
SELECT environment, name, false FROM features, unnest('{development,production}'::text[]) environment;

INSERT INTO feature_strategies (id, feature_name, project_name, environment, strategy_name, parameters, constraints)
SELECT gen_random_uuid(), feature_name, 'default', environment, 'flexibleRollout', '{"rollout": "50"}', '[]'
FROM feature_environments;

INSERT INTO segments (name, constraints) SELECT 'segment-' || n, '[]' FROM generate_series(1, 20) n;

INSERT INTO events (created_at, type, created_by, created_by_user_id, data, project, environment, feature_name,
                    announced)
SELECT now() - (300000 - n) * interval '100 seconds',
       ('{feature-strategy-update,feature-environment-enabled,feature-environment-disabled}'::text[])[1 + n % 3],
       'user' || 1 + n % 997 || '@example.org', 1 + n % 997, json_build_object('rollout', n % 100), 'default',
       'production', 'flag-' || 1 + n % 10000, true
FROM generate_series(1, 300000) n;

INSERT INTO client_metrics_env (feature_name, app_name, environment, timestamp, yes, no)
SELECT name, 'shop', 'production', date_trunc('hour', now()) - n * interval '1 hour', random() * 900, random() * 90
FROM features, generate_series(1, 24) n;

INSERT INTO client_metrics_env_daily (feature_name, app_name, environment, date, yes, no)
SELECT name, 'shop', 'production', current_date - n, random() * 20000, random() * 2000
FROM features, generate_series(1, 88) n;
