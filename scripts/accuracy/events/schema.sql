CREATE TABLE workers (id int PRIMARY KEY, created_at timestamptz NOT NULL);
CREATE TABLE cases (id int PRIMARY KEY, status text NOT NULL, event_count int NOT NULL,
  created_at timestamptz NOT NULL, updated_at timestamptz NOT NULL, closed_at timestamptz);
CREATE TABLE events (id int PRIMARY KEY, case_id int NOT NULL, worker_id int NOT NULL, activity text NOT NULL,
  created_at timestamptz NOT NULL);
CREATE INDEX ON cases (status, created_at);
CREATE INDEX ON events (case_id);
CREATE INDEX ON events (worker_id);
CREATE INDEX ON events (created_at);
-- after the rows
ALTER TABLE events ADD FOREIGN KEY (case_id) REFERENCES cases, ADD FOREIGN KEY (worker_id) REFERENCES workers;
