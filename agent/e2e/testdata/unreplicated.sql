-- The primary of TestUnreplicated.
CREATE TABLE numbered (id serial PRIMARY KEY);
INSERT INTO numbered SELECT FROM generate_series(1, 3);
CREATE SEQUENCE unused START 7;

-- Stored values from before a function, a function that it calls, or a text search configuration was changed.
CREATE FUNCTION fold(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower($1)';
CREATE FUNCTION sort_key(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT public.fold($1)';
CREATE FUNCTION twice(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * $1';
CREATE TEXT SEARCH CONFIGURATION books (COPY = english);
CREATE TABLE titles (id int, day date, title text, key text GENERATED ALWAYS AS (sort_key(title)) STORED, PRIMARY KEY (day, id));
CREATE TABLE blurbs (body text, words tsvector GENERATED ALWAYS AS (to_tsvector('books', body)) STORED);
CREATE TABLE doubled (n int PRIMARY KEY, d int GENERATED ALWAYS AS (twice(n)) STORED);
INSERT INTO titles VALUES (1, '2026-01-01', 'The Hobbit'), (3, '2026-01-01', NULL);
INSERT INTO blurbs VALUES ('running dogs');
INSERT INTO doubled VALUES (1);
GRANT EXECUTE ON FUNCTION twice TO pg_monitor; -- which changes no value
CREATE OR REPLACE FUNCTION fold(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT upper($1)';
ALTER TEXT SEARCH CONFIGURATION books ALTER MAPPING FOR asciiword WITH simple;
INSERT INTO titles VALUES (2, '2026-01-02', 'The Road');
INSERT INTO blurbs VALUES ('running dogs');

-- From version 16, a child's column can be generated only if its parent's is. Before, only if it is not.
SELECT current_setting('server_version_num')::int >= 160000 AS generated_parent \gset
\if :generated_parent
CREATE TABLE lines (net int, gross int GENERATED ALWAYS AS (net) STORED);
\else
CREATE TABLE lines (net int, gross int DEFAULT 50);
\endif
CREATE TABLE taxed (rate int, gross int GENERATED ALWAYS AS (net + rate) STORED) INHERITS (lines);
INSERT INTO lines VALUES (50);
INSERT INTO taxed (net, rate) VALUES (100, 19);
CREATE VIEW all_lines AS SELECT * FROM lines;

CREATE TABLE events (id int PRIMARY KEY, what text) PARTITION BY RANGE (id);
CREATE TABLE events_low PARTITION OF events FOR VALUES FROM (0) TO (3);
CREATE TABLE events_high PARTITION OF events DEFAULT;
INSERT INTO events SELECT i, 'e' || i FROM generate_series(1, 5) i;

-- An extension with a configuration table and a function that reads it.
CREATE EXTENSION citext;
CREATE TABLE units (name text PRIMARY KEY, metres numeric, t text, id int GENERATED ALWAYS AS IDENTITY);
INSERT INTO units VALUES ('mile', 1609.344, 'a "b"');
CREATE FUNCTION metres(text) RETURNS numeric STABLE LANGUAGE sql AS 'SELECT metres FROM public.units WHERE name = $1';
ALTER EXTENSION citext ADD TABLE units;
ALTER EXTENSION citext ADD SEQUENCE units_id_seq;
ALTER EXTENSION citext ADD FUNCTION metres;
UPDATE pg_extension SET extconfig = ARRAY['units'::regclass::oid], extcondition = '{""}' WHERE extname = 'citext';
