-- Relations that no name or constraint reveals. The rows are from the 400 days before 2026-11-22.
CREATE FUNCTION created(n bigint, total bigint) RETURNS timestamptz LANGUAGE sql IMMUTABLE AS
$$ SELECT timestamptz '2026-11-22 09:00Z' - (total - n) * interval '9600 hours' / total $$;

CREATE TABLE people (id int PRIMARY KEY, normalized text UNIQUE, login text UNIQUE, created_at timestamptz NOT NULL);
INSERT INTO people SELECT n, upper(login), login, created(n - 1, 300)
FROM generate_series(1, 300) n, initcap(translate(left(md5(n::text), 6 + n % 5), '0123456789', 'ghijklmnop')) login;

-- The body contains the login too, but has no fixed form from which it could be repaired.
CREATE TABLE notices (id int PRIMARY KEY, person int NOT NULL REFERENCES people, token uuid UNIQUE, recipient text, link text,
  payload jsonb, body text, created_at timestamptz NOT NULL);
INSERT INTO notices SELECT 3 * id + k, id, token, login, '/it''s $$/' || login || '/' || token || '#' || 3 * id + k,
  jsonb_build_object('kind', 'mail', 'to', jsonb_build_object('a b', 'Dear ' || login)), repeat('.', k) || login, created_at + k * interval '1 hour'
FROM people, generate_series(0, 2) k, LATERAL (SELECT md5('token' || id || '/' || k)::uuid) t(token);

-- A role may read from this table, but not the logins. A copy of a row must keep its provider and its password.
CREATE TABLE accounts (id int PRIMARY KEY, person int NOT NULL REFERENCES people, shown text, provider text, uid text, password text,
  created_at timestamptz NOT NULL, UNIQUE (provider, uid));
INSERT INTO accounts SELECT id, id, '<' || login || '>', (ARRAY['first', 'second'])[1 + id % 2], abs(hashint4(id)), md5(login), created_at FROM people;
GRANT SELECT (id) ON accounts TO pg_monitor;

-- A page's revision repeats its slug, which must stay distinct.
CREATE TABLE revisions (id int PRIMARY KEY, content jsonb, created_at timestamptz NOT NULL);
CREATE TABLE pages (id int PRIMARY KEY, slug text, revision int REFERENCES revisions, created_at timestamptz NOT NULL);
INSERT INTO revisions SELECT id, jsonb_build_object('slug', login), created_at FROM people;
INSERT INTO pages SELECT id, login, id, created_at FROM people;

-- A label must differ from all others, so it cannot follow a login that has two badges. A build would not
-- notice the duplicates in a deferrable key.
CREATE TABLE badges (id int PRIMARY KEY, person int NOT NULL REFERENCES people, label text UNIQUE, created_at timestamptz NOT NULL);
INSERT INTO badges SELECT id, id, login, created_at FROM people WHERE id % 3 = 0;

CREATE TABLE tags (LIKE badges, PRIMARY KEY (id), FOREIGN KEY (person) REFERENCES people, UNIQUE (label) DEFERRABLE);
INSERT INTO tags TABLE badges;

-- A note is written by a member of its board's team, who can be much older than the team.
CREATE TABLE teams (id int PRIMARY KEY, created_at timestamptz NOT NULL, email text);
INSERT INTO teams SELECT n, created(n - 1, 60), 'team' || n || '@example.com' FROM generate_series(1, 60) n;
CREATE TABLE members (team int REFERENCES teams, person int REFERENCES people, PRIMARY KEY (team, person));
INSERT INTO members SELECT DISTINCT id, 1 + abs(hashint4(10 * id + k)) % (5 * id - 4) FROM teams, generate_series(1, 5) k;
CREATE TABLE boards (id int PRIMARY KEY, team int NOT NULL REFERENCES teams, created_at timestamptz NOT NULL);
INSERT INTO boards SELECT 2 * id + k, id, created_at FROM teams, generate_series(0, 1) k;
CREATE TABLE notes (id serial PRIMARY KEY, board int NOT NULL REFERENCES boards, author int NOT NULL REFERENCES people,
  created_at timestamptz NOT NULL);
INSERT INTO notes (board, author, created_at) SELECT b.id, person, b.created_at + k * interval '1 day'
FROM boards b JOIN members USING (team), generate_series(1, 2) k ORDER BY 3, 1, 2;

-- A note is closed after 20 to 50 days.
DELETE FROM notes WHERE created_at > '2026-11-22';
ALTER TABLE notes ADD COLUMN is_open boolean, ADD COLUMN closed_at timestamptz;
UPDATE notes SET closed_at = created_at + (20 + id % 30) * interval '1 day';
UPDATE notes SET is_open = closed_at > '2026-11-22', closed_at = CASE WHEN closed_at <= '2026-11-22' THEN closed_at END;

-- These keys have the same name and numbers, but are unrelated.
CREATE TABLE logins (history_id serial PRIMARY KEY);
CREATE TABLE logouts (history_id serial PRIMARY KEY);
INSERT INTO logins SELECT FROM generate_series(1, 40);
INSERT INTO logouts SELECT FROM generate_series(1, 30);
