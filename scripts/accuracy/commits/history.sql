CREATE TABLE commits (id int, author_id int, created_at timestamptz);
CREATE TABLE changes (id int, commit_id int, file_id int, kind text, created_at timestamptz);

CREATE VIEW state.commits AS SELECT * FROM commits WHERE created_at < cut() ORDER BY id;
CREATE VIEW state.changes AS SELECT * FROM changes WHERE created_at < cut() ORDER BY id;
CREATE VIEW state.authors AS
SELECT author_id AS id, min(created_at) AS created_at FROM state.commits GROUP BY 1 ORDER BY 1;
CREATE VIEW state.files AS
SELECT file_id AS id, count(*) AS change_count, min(created_at) AS created_at, max(created_at) AS updated_at
  FROM state.changes GROUP BY 1 ORDER BY 1;
