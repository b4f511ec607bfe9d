-- Every excluded value contains "planted".
CREATE ROLE analyst LOGIN IN ROLE pg_read_all_data;
CREATE SCHEMA vault;
CREATE TABLE vault.keys (id int PRIMARY KEY, secret text);
CREATE TABLE users (id serial PRIMARY KEY, gone int, secret text NOT NULL UNIQUE, name text, key int REFERENCES vault.keys,
  lowered text NOT NULL GENERATED ALWAYS AS (lower(secret)) STORED);
ALTER TABLE users DROP gone;
CREATE INDEX ON users (lower(secret));
CREATE TABLE images (name text, secret text);
ALTER TABLE images REPLICA IDENTITY FULL;
CREATE TABLE keyless (name text, secret text);
CREATE TABLE child () INHERITS (keyless);
CREATE TABLE tokens (secret text PRIMARY KEY, name text);
CREATE TABLE events (id int PRIMARY KEY, secret text NOT NULL) PARTITION BY RANGE (id);
CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM (0) TO (1000);
CREATE TABLE guarded (id int PRIMARY KEY);
ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
CREATE POLICY unlisted ON guarded USING (id NOT IN (SELECT id FROM vault.keys));

INSERT INTO vault.keys SELECT i, 'planted' || i FROM generate_series(1, 500) i;
INSERT INTO users (secret, name, key) SELECT 'planted' || i, 'copied value', 1 FROM generate_series(1, 3000) i;
INSERT INTO images SELECT 'same', secret FROM vault.keys;
INSERT INTO child SELECT 'same', secret FROM vault.keys;
INSERT INTO tokens SELECT secret FROM vault.keys;
INSERT INTO events TABLE vault.keys;
INSERT INTO guarded VALUES (1);
CREATE VIEW aliased AS SELECT secret AS other FROM users;
CREATE MATERIALIZED VIEW through_view AS TABLE aliased;
CREATE MATERIALIZED VIEW whole_rows AS SELECT id, to_jsonb(u) FROM users u;
CREATE MATERIALIZED VIEW harmless AS SELECT name FROM users;
ANALYZE;
