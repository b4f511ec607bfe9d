-- A large installation over 200 days. Low-numbered projects and tags are the busiest.
SELECT setseed(0);
CREATE TEMPORARY TABLE series AS
SELECT n, now() - (50001 - n) * interval '345 seconds' AS created, 1 + floor(5000 * random() ^ 3)::int AS busy,
       'project-' || 1 + floor(100 * random() ^ 2) AS project, random() AS chance
FROM generate_series(1, 50000) n;

INSERT INTO projects (id, name) SELECT DISTINCT project, project FROM series;
INSERT INTO project_environments (project_id, environment_name)
SELECT DISTINCT project, unnest('{development,production}'::text[]) FROM series;

-- Most flags have been archived.
INSERT INTO features (name, project, created_at, archived_at, created_by_user_id)
SELECT 'release-' || n, project, created, CASE WHEN n < 22000 THEN created + interval '30 days' END, 1 + n % 1000
FROM series WHERE n <= 25000;

-- Otherwise a job would mark these flags, and add an event for each.
UPDATE features SET potentially_stale = true WHERE archived_at IS NULL AND created_at < now() - interval '40 days';

INSERT INTO feature_environments (environment, feature_name, enabled)
SELECT unnest('{development,production}'::text[]), 'release-' || n, chance < 0.7 FROM series WHERE n <= 25000;

INSERT INTO feature_strategies (id, feature_name, project_name, environment, strategy_name, parameters, constraints)
SELECT gen_random_uuid(), name, project, environment, 'flexibleRollout', '{"rollout": "50"}', '[]'
FROM features JOIN feature_environments ON feature_name = name WHERE name LIKE 'release-%';

INSERT INTO tags (type, value) SELECT DISTINCT 'simple', 'topic-' || busy FROM series;
INSERT INTO feature_tag (feature_name, tag_type, tag_value)
SELECT 'release-' || (n + 1) / 2, 'simple', 'topic-' || busy FROM series ON CONFLICT DO NOTHING;

INSERT INTO segments (name, constraints, created_at) SELECT 'customer-' || n, '[]', created FROM series;

INSERT INTO client_applications (app_name, created_at, updated_at, seen_at, announced)
SELECT 'preview-' || n, created, created, created, true FROM series;

-- Each user has a root role, a custom role in one project, and the token of an invitation.
INSERT INTO users (name, email, created_at) SELECT 'Member ' || n, 'member' || n || '@example.org', created FROM series;
INSERT INTO roles (name, type) SELECT 'role-' || n, 'custom' FROM series WHERE n <= 2000;
INSERT INTO role_permission (role_id, permission)
SELECT roles.id, permission FROM roles, (SELECT permission FROM permissions ORDER BY type = 'root', id LIMIT 25) chosen
WHERE roles.name LIKE 'role-%' ORDER BY 1;

INSERT INTO role_user (role_id, user_id, project)
SELECT roles.id, users.id, grants.project
FROM series JOIN users ON users.name = 'Member ' || n,
LATERAL (VALUES ('Viewer', 'default'), ('role-' || 1 + busy % 2000, project)) grants (role, project)
JOIN roles ON roles.name = grants.role ORDER BY n;

INSERT INTO reset_tokens (reset_token, user_id, created_at, expires_at, used_at)
SELECT md5(id::text), id, created_at, created_at + interval '1 day', created_at + interval '1 hour'
FROM users WHERE id > 0;

INSERT INTO events (created_at, type, created_by, created_by_user_id, data, project, feature_name, announced)
SELECT created, CASE WHEN chance < 0.02 THEN 'feature-archived' ELSE 'feature-metadata-updated' END,
       'user' || 1 + busy % 1000 || '@example.org', 1 + busy % 1000, '{}', project, 'release-' || (n + 1) / 2, true
FROM series;
