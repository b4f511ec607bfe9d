CREATE TABLE cases (id int, created_at timestamptz);
CREATE TABLE events (id int, case_id int, worker_id int, activity text, status text, created_at timestamptz);

CREATE VIEW state.events AS SELECT * FROM events WHERE created_at < cut() ORDER BY id;
CREATE VIEW state.workers AS
SELECT worker_id AS id, min(created_at) AS created_at FROM state.events GROUP BY 1 ORDER BY 1;
CREATE VIEW state.cases AS
SELECT case_id AS id, count(*) AS event_count, min(created_at) AS created_at, max(created_at) AS updated_at,
       coalesce((array_remove(array_agg(status ORDER BY id DESC), NULL))[1], 'new') AS status,
       max(created_at) FILTER (WHERE status = 'closed') AS closed_at
  FROM state.events GROUP BY 1 ORDER BY 1;
