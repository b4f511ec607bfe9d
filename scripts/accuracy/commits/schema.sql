CREATE TABLE authors (id int PRIMARY KEY, created_at timestamptz NOT NULL);
CREATE TABLE files (id int PRIMARY KEY, change_count int NOT NULL, created_at timestamptz NOT NULL,
  updated_at timestamptz NOT NULL);
CREATE TABLE commits (id int PRIMARY KEY, author_id int NOT NULL, created_at timestamptz NOT NULL);
CREATE TABLE changes (id int PRIMARY KEY, commit_id int NOT NULL, file_id int NOT NULL, kind text NOT NULL,
  created_at timestamptz NOT NULL, UNIQUE (commit_id, file_id));
CREATE INDEX ON commits (author_id);
CREATE INDEX ON commits (created_at);
CREATE INDEX ON changes (file_id);
-- after the rows
ALTER TABLE commits ADD FOREIGN KEY (author_id) REFERENCES authors;
ALTER TABLE changes ADD FOREIGN KEY (commit_id) REFERENCES commits, ADD FOREIGN KEY (file_id) REFERENCES files;
