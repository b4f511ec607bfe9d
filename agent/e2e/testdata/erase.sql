CREATE TABLE people (id uuid PRIMARY KEY, email varchar(20), photo text);
CREATE TABLE visits (id int, year int, person uuid REFERENCES people ON DELETE CASCADE, note text, PRIMARY KEY (id, year))
  PARTITION BY LIST (year);
CREATE TABLE visits_1 PARTITION OF visits FOR VALUES IN (1);
CREATE TABLE visits_2 PARTITION OF visits FOR VALUES IN (2);
CREATE TABLE typed (n numeric(8, 2), c char(5), t timestamptz, b bool, x bytea, f float8, note text, PRIMARY KEY (n, c, t, b, x, f));
ALTER TABLE typed REPLICA IDENTITY FULL;
CREATE TABLE cards (id int PRIMARY KEY, number text);
CREATE TABLE ticks (id serial PRIMARY KEY);
CREATE SCHEMA "H R";
CREATE EXTENSION citext SCHEMA "H R";
CREATE TABLE "H R".staff (name "H R".citext PRIMARY KEY, boss "H R".citext REFERENCES "H R".staff);

INSERT INTO "H R".staff VALUES ('Top', NULL), ('middle', 'top'), ('bottom', 'middle');
INSERT INTO people VALUES ('5ec2e700-0000-0000-0000-000000000001', 'PLANTED@example.com', repeat('PLANTED', 20000)),
  ('00000000-0000-0000-0000-000000000002', 'other@example.com', repeat('other', 20000));
INSERT INTO visits SELECT row_number() OVER (), year, id, email FROM people, generate_series(1, 2) year;
INSERT INTO typed SELECT n, 'ab', '2026-01-01 12:00+00', true, '\xab', 1e15, note
FROM (VALUES (10.5, 'PLANTED'), (105, 'other')) v(n, note);
INSERT INTO cards VALUES (1, 'PLANTED');
ANALYZE;
