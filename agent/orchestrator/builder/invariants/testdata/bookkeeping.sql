-- An application's bookkeeping. The rows are from the 400 days before 2026-11-22.
CREATE FUNCTION created(n bigint, total bigint) RETURNS timestamptz LANGUAGE sql IMMUTABLE AS
$$ SELECT timestamptz '2026-11-22 09:00Z' - (total - n) * interval '9600 hours' / total $$;

-- Issues are numbered from a column of their project, and reviews from a row of another table.
CREATE TABLE projects (id int PRIMARY KEY, slug text UNIQUE, next_issue int NOT NULL DEFAULT 1, stars int, created_at timestamptz NOT NULL);
INSERT INTO projects (id, slug, stars, created_at) SELECT n, 'project-' || n, n % 7, created(n - 1, 100) FROM generate_series(1, 100) n;
CREATE TABLE issues (id int PRIMARY KEY, project_id int NOT NULL REFERENCES projects, number int NOT NULL, project_slug text,
  created_at timestamptz NOT NULL, UNIQUE (project_id, number));
INSERT INTO issues SELECT n, project, row_number() OVER (PARTITION BY project ORDER BY n), 'project-' || project, created(n, 2000)
FROM generate_series(1, 2000) n, LATERAL (SELECT 1 + abs(hashint4(n)) % greatest(1, n / 20)) p(project);
CREATE TABLE reviews (LIKE issues INCLUDING ALL, FOREIGN KEY (project_id) REFERENCES projects);
INSERT INTO reviews SELECT id, project_id, (number + 2) / 3, project_slug, created_at FROM issues WHERE number % 3 = 1;

UPDATE projects p SET next_issue = 1 + (SELECT count(*) FROM issues WHERE project_id = p.id);
CREATE TABLE last_numbers (project_id int REFERENCES projects, usage text, value int NOT NULL, PRIMARY KEY (project_id, usage));
INSERT INTO last_numbers SELECT id, usage, CASE usage WHEN 'reviews' THEN (next_issue + 1) / 3 ELSE 0 END
FROM projects, unnest('{reviews,releases}'::text[]) usage;
DELETE FROM issues WHERE id % 9 = 0;

CREATE TABLE ids (table_name text PRIMARY KEY, nextid bigint NOT NULL);
INSERT INTO ids VALUES ('issues', 2005), ('other', 7);
CREATE TABLE plans (name text PRIMARY KEY, max_issues int);
INSERT INTO plans VALUES ('issues', 2000);

-- A run points to its newest state without a foreign key, and repeats its type.
CREATE TABLE runs (id uuid PRIMARY KEY, state_id uuid, state_type text, created timestamptz NOT NULL);
CREATE TABLE run_states (id uuid PRIMARY KEY, run_id uuid NOT NULL REFERENCES runs, type text, created timestamptz NOT NULL);
INSERT INTO runs SELECT md5('r' || n)::uuid, NULL, NULL, created(n, 800) FROM generate_series(1, 800) n;
INSERT INTO run_states SELECT md5(id::text || step)::uuid, id,
  (ARRAY['pending', 'running', CASE hashtext(id::text) % 4 WHEN 0 THEN 'failed' ELSE 'done' END])[step],
  created + step * interval '1 minute' FROM runs, generate_series(1, 3) step;
UPDATE runs r SET (state_id, state_type) = (SELECT id, type FROM run_states WHERE id = md5(r.id::text || 3)::uuid);

-- A view shows the versions up to the published one, so that number must not advance. A page points to its oldest version.
CREATE TABLE pages (id int PRIMARY KEY, published int, first_id int, created_at timestamptz NOT NULL);
CREATE TABLE versions (LIKE issues INCLUDING ALL, FOREIGN KEY (project_id) REFERENCES pages);
INSERT INTO pages SELECT id, 0, NULL, created_at FROM projects;
INSERT INTO versions SELECT id, project_id, number, NULL, created_at FROM issues;
UPDATE pages p SET (published, first_id) = (SELECT max(number), min(id) FROM versions WHERE project_id = p.id);
ALTER TABLE pages ADD FOREIGN KEY (first_id) REFERENCES versions;
CREATE VIEW visible AS SELECT v.id FROM versions v JOIN pages p ON p.id = project_id AND number <= published;

-- The slug is a copy in a key. Nothing can repair the code, which is too short to be drawn at random.
CREATE TABLE mirrors (id int PRIMARY KEY, project_id int NOT NULL REFERENCES projects, slug text, code text UNIQUE,
  created_at timestamptz NOT NULL, UNIQUE (id, slug));
INSERT INTO mirrors SELECT 1000 + id, id, slug, 'M' || translate((100 + id)::text, '0123456789', 'abcdefghij'), created_at FROM projects;
