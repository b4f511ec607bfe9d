-- The login analyst stands for the CI job: its role owns what the migrations change, but not the salaries.
CREATE ROLE analyst LOGIN;
CREATE TABLE schema_migrations (version bigint PRIMARY KEY, dirty boolean NOT NULL);
CREATE TABLE orders (id integer PRIMARY KEY);
CREATE TABLE salaries (id integer PRIMARY KEY, amount integer);
INSERT INTO schema_migrations VALUES (1, false);
INSERT INTO orders SELECT generate_series(1, 100);
INSERT INTO salaries VALUES (1, 1000);
ALTER TABLE schema_migrations OWNER TO analyst;
ALTER TABLE orders OWNER TO analyst;
CREATE TABLE tickets (id serial PRIMARY KEY);
ALTER TABLE tickets OWNER TO analyst;
GRANT CREATE ON SCHEMA public TO analyst;
SELECT setval('tickets_id_seq', 2100000000);
INSERT INTO tickets DEFAULT VALUES;
