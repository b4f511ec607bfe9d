-- An issue tracker with 400 days of history until 2026-11-22 12:00. As in a Rails application, only one of its
-- references is declared.
CREATE TABLE users (id int PRIMARY KEY, issues_count int NOT NULL, created_at timestamptz NOT NULL, last_issue_at timestamptz,
  last_login_at timestamptz);
CREATE TABLE issues (id int PRIMARY KEY, author_id int NOT NULL, status text NOT NULL, score int NOT NULL, hours numeric(9,2),
  created_at timestamptz NOT NULL, updated_at timestamptz NOT NULL, closed_at timestamptz,
  CHECK ((status = 'closed') = (closed_at IS NOT NULL)));
CREATE TABLE wiki_pages (id int PRIMARY KEY, created_at timestamptz NOT NULL);
CREATE TABLE journals (id int PRIMARY KEY, journalized_type text NOT NULL, journalized_id int NOT NULL, created_at timestamptz NOT NULL);
CREATE TABLE votes (id int PRIMARY KEY, issue_id int NOT NULL REFERENCES issues, kind text NOT NULL, created_at timestamptz NOT NULL);
CREATE TABLE time_entries (issue_id int NOT NULL, position int NOT NULL, hours numeric(9,2) NOT NULL, PRIMARY KEY (issue_id, position));
CREATE TABLE tokens (id int PRIMARY KEY, digest text NOT NULL, uses int NOT NULL) WITH (autovacuum_enabled = off);
CREATE INDEX tokens_digest ON tokens (digest);
CREATE FUNCTION ago(days float8) RETURNS timestamptz RETURN timestamptz '2026-11-22 12:00+00' - days * interval '24 hours';

INSERT INTO users SELECT i, 0, ago(401 - i), NULL, CASE WHEN i % 4 = 0 THEN ago(i % 7) END FROM generate_series(1, 400) i;
UPDATE users SET last_login_at = NULL WHERE last_login_at < created_at;
-- Ten issues a day, every second one by the newest user. They are closed after five days.
INSERT INTO issues SELECT i, CASE WHEN i % 2 = 0 THEN (i + 9) / 10 ELSE 1 + i % least(7, (i + 9) / 10) END,
  CASE WHEN i <= 3950 THEN 'closed' ELSE 'open' END, 0, NULL, at, at, CASE WHEN i <= 3950 THEN at + interval '120 hours' END
  FROM generate_series(1, 4000) i, ago(400 - i / 10.0) at;
INSERT INTO wiki_pages SELECT i, ago(400 - i / 2.0) FROM generate_series(1, 800) i;
INSERT INTO journals SELECT row_number() OVER (ORDER BY at, kind, id), kind, id, at FROM (
  SELECT 'Issue' AS kind, id, created_at + n * interval '1 minute' AS at FROM issues, generate_series(0, id % 3) n
  UNION ALL SELECT 'WikiPage', id, created_at FROM wiki_pages) s WHERE at <= ago(0);
INSERT INTO votes SELECT row_number() OVER (ORDER BY at, id), id, kind, at FROM (
  SELECT id, (ARRAY['up', 'up', 'down', 'flag', 'up'])[1 + (id * n) % 5] AS kind, created_at + n * interval '1 hour' AS at
  FROM issues, generate_series(1, id % 4) n
  UNION ALL SELECT 1 + i % 20, 'up', ago(i / 2.0) FROM generate_series(0, 700) i) s WHERE at <= ago(0);
INSERT INTO time_entries SELECT id, n, 0.25 * (id % 9 + n) FROM issues, generate_series(1, id % 3) n;
UPDATE issues i SET hours = s.hours FROM (SELECT issue_id, sum(hours) AS hours FROM time_entries GROUP BY 1) s WHERE s.issue_id = i.id;
UPDATE issues i SET score = s.score
  FROM (SELECT issue_id, sum(CASE kind WHEN 'up' THEN 1 WHEN 'down' THEN -1 ELSE 0 END) AS score FROM votes GROUP BY 1) s WHERE s.issue_id = i.id;
UPDATE issues i SET updated_at = greatest(s.at, CASE WHEN i.id % 50 = 0 THEN ago(i.id / 50 % 60) END)
  FROM (SELECT journalized_id, max(created_at) AS at FROM journals WHERE journalized_type = 'Issue' GROUP BY 1) s WHERE s.journalized_id = i.id;
UPDATE users u SET issues_count = s.n, last_issue_at = s.at
  FROM (SELECT author_id, count(*) AS n, max(created_at) AS at FROM issues GROUP BY 1) s WHERE s.author_id = u.id;
-- A table with churn: a third of its rows are dead, and its second index was filled in a random order.
INSERT INTO tokens SELECT i, md5(i::text), 0 FROM generate_series(1, 9000) i;
DELETE FROM tokens WHERE id % 3 = 0;
