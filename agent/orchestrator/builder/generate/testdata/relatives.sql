-- Rows that belong together without foreign keys. They are from the 300 days before 2026-11-22.
CREATE VIEW steps AS SELECT n, timestamptz '2026-11-22 11:00Z' - (600 - n) * interval '12 hours' AS at FROM generate_series(1, 600) n;

-- Each team has its own row of settings, and one of statistics. The settings have no time, and no growth is forecast.
CREATE TABLE settings (id int PRIMARY KEY, theme text);
CREATE TABLE teams (id uuid PRIMARY KEY, settings_id int NOT NULL UNIQUE REFERENCES settings, url text UNIQUE, created_at timestamptz);
INSERT INTO settings SELECT n, 'dark' FROM steps;
INSERT INTO teams SELECT id, n, 'https://example.org/' || id || '/home', at FROM steps, CAST(md5('team' || n) AS uuid) id;

CREATE TABLE page_views (view_id uuid PRIMARY KEY, team_id uuid, visit uuid, created_at timestamptz);
INSERT INTO page_views SELECT md5(n || '/' || k)::uuid, md5('team' || 1 + abs(hashint4(n)) % n)::uuid, md5('visit' || n)::uuid,
  at + k * interval '1 minute' FROM steps, generate_series(1, 3) k;
CREATE TABLE purchases (id serial PRIMARY KEY, view_id uuid, created_at timestamptz);
INSERT INTO purchases (view_id, created_at) SELECT md5(n || '/3')::uuid, at + interval '3 minutes' FROM steps;
CREATE TABLE team_stats (team_id uuid PRIMARY KEY REFERENCES teams, views int NOT NULL);
INSERT INTO team_stats SELECT id, (SELECT count(*) FROM page_views WHERE team_id = t.id) FROM teams t;

CREATE TABLE environments (team_id uuid REFERENCES teams, name text, PRIMARY KEY (team_id, name));
INSERT INTO environments SELECT id, unnest('{development,production}'::text[]) FROM teams;

-- A thread points to its first message. The key on two references makes the messages go through a staging table.
CREATE TABLE threads (id int PRIMARY KEY, first_message_id int, created_at timestamptz);
CREATE TABLE messages (id int PRIMARY KEY, thread_id int REFERENCES threads, parent_id int REFERENCES messages,
  settings_id int REFERENCES settings, created_at timestamptz, UNIQUE (thread_id, settings_id));
INSERT INTO threads SELECT n, 3 * n + 1, at FROM steps;
INSERT INTO messages SELECT 3 * n + k, n, nullif(3 * n + 1, 3 * n + k), k, at FROM steps, generate_series(1, 3) k;

CREATE TABLE tasks (id bigint, inserted_at timestamptz, PRIMARY KEY (id, inserted_at)) PARTITION BY RANGE (inserted_at);
CREATE TABLE all_tasks PARTITION OF tasks DEFAULT;
INSERT INTO tasks TABLE steps;
CREATE TABLE task_logs (task_id bigint, task_inserted_at timestamptz, created_at timestamptz);
INSERT INTO task_logs SELECT n, at, at + k * interval '1 second' FROM steps, generate_series(1, 2) k;
