-- Tenants of very different size with keys of their own, {all} of which {first} came in the first 90 days.
CREATE TABLE tenants (id int PRIMARY KEY, name text NOT NULL, plan text NOT NULL, created_at timestamptz NOT NULL);
CREATE TABLE users (tenant_id int NOT NULL, id int NOT NULL, email text NOT NULL, active bool NOT NULL, PRIMARY KEY (tenant_id, id));
CREATE TABLE projects (tenant_id int NOT NULL, id int NOT NULL, owner_id int NOT NULL, name text NOT NULL, PRIMARY KEY (tenant_id, id));
CREATE TABLE tasks (tenant_id int NOT NULL, id bigint NOT NULL, project_id int NOT NULL, assignee_id int, state text NOT NULL, due date, title text NOT NULL);
INSERT INTO tenants SELECT i, 'tenant ' || i, CASE WHEN u(i, 1) < 0.8 THEN 'free' ELSE 'paid' END, arrival(i, {first}, {all}) FROM generate_series(1, {all}) i;
INSERT INTO users SELECT t.id, k, 'user' || k || '@tenant' || t.id || '.example.com', u(t.id * 10000 + k, 2) < 0.9 FROM tenants t, generate_series(1, 1 + (1 / (u(t.id, 3) + 0.01))::int) k;
INSERT INTO projects SELECT tenant_id, id, 1 + (id * 7) % id, 'project ' || id FROM users WHERE id % 3 = 1;
INSERT INTO tasks SELECT p.tenant_id, row_number() OVER (PARTITION BY p.tenant_id ORDER BY p.id, k), p.id,
  CASE WHEN u(p.tenant_id * 1000000::bigint + p.id * 1000 + k, 4) < 0.8 THEN 1 + (u(p.tenant_id * 1000000::bigint + p.id * 1000 + k, 5) * (p.id - 1))::int END,
  CASE WHEN u(p.tenant_id * 1000000::bigint + p.id * 1000 + k, 6) < 0.85 THEN 'closed' ELSE 'open' END, t.created_at::date + (u(k, 7) * 30)::int, 'task ' || md5(k::text)
  FROM projects p JOIN tenants t ON t.id = p.tenant_id, generate_series(1, 30) k;
ALTER TABLE users ADD FOREIGN KEY (tenant_id) REFERENCES tenants;
ALTER TABLE projects ADD FOREIGN KEY (tenant_id, owner_id) REFERENCES users;
ALTER TABLE tasks ADD PRIMARY KEY (tenant_id, id), ADD FOREIGN KEY (tenant_id, project_id) REFERENCES projects, ADD FOREIGN KEY (tenant_id, assignee_id) REFERENCES users;
CREATE UNIQUE INDEX ON users (email);
CREATE INDEX ON tasks (tenant_id, project_id);
CREATE INDEX ON tasks (tenant_id, assignee_id) WHERE state = 'open';
CREATE INDEX ON tasks (due);
