-- Schemas in which a careless fix would do harm. New tables and views are readable by the role nobody.
CREATE TABLE kinds (id serial PRIMARY KEY);
INSERT INTO kinds DEFAULT VALUES;
SELECT setval('kinds_id_seq', 2100000000);
CREATE TABLE things (kind bigint REFERENCES kinds); -- it is wide enough, and must not be scanned under a lock
CREATE VIEW secret_kinds AS TABLE kinds;
CREATE MATERIALIZED VIEW last_kind AS SELECT max(id) FROM kinds;

CREATE TABLE bookings (day date) PARTITION BY RANGE (day);
CREATE TABLE bookings_now PARTITION OF bookings FOR VALUES FROM (current_date - 10) TO (current_date + 10);
CREATE TABLE bookings_rest PARTITION OF bookings DEFAULT;
ALTER TABLE bookings ADD filler text;
INSERT INTO bookings SELECT current_date - 50, repeat('x', 900) FROM generate_series(1, 9000);
INSERT INTO bookings VALUES (current_date + 15); -- in the range of the next partition

CREATE TABLE tuned WITH (autovacuum_vacuum_scale_factor = 2, autovacuum_vacuum_cost_limit = 9000,
  autovacuum_vacuum_cost_delay = 1) AS SELECT generate_series(1, 105000) AS n;
DELETE FROM tuned WHERE n > 1000;

CREATE TABLE U&"clear\001b[2J" (id serial PRIMARY KEY);
SELECT setval(U&'"clear\001b[2J_id_seq"', 2100000000);

ANALYZE;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO nobody;
