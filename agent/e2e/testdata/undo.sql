-- Tables for foreshadow.undo: every kind of constraint that restricts the order of changes, and awkward values.
CREATE TYPE mood AS ENUM ('sad', 'happy');
CREATE TABLE teams (id int PRIMARY KEY, name text NOT NULL UNIQUE, lead int);
CREATE TABLE people (
  id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, team int REFERENCES teams ON DELETE CASCADE ON UPDATE CASCADE,
  boss int REFERENCES people ON DELETE SET NULL, email text NOT NULL CHECK (email LIKE '%@%'), pay numeric(8, 2),
  yearly numeric GENERATED ALWAYS AS (pay * 12) STORED);
CREATE UNIQUE INDEX ON people (lower(email));
ALTER TABLE teams ADD FOREIGN KEY (lead) REFERENCES people ON DELETE SET NULL;
CREATE TABLE events (id serial, day int, person int REFERENCES people ON DELETE CASCADE, PRIMARY KEY (id, day))
  PARTITION BY RANGE (day);
CREATE TABLE events_early PARTITION OF events FOR VALUES FROM (0) TO (5);
CREATE TABLE events_late (person int, day int NOT NULL, id int NOT NULL);
ALTER TABLE events ATTACH PARTITION events_late FOR VALUES FROM (5) TO (10);
CREATE TABLE remarks (id serial PRIMARY KEY, event int, day int, position int NOT NULL UNIQUE,
  number int GENERATED ALWAYS AS IDENTITY, FOREIGN KEY (event, day) REFERENCES events ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE tally (n int, price numeric, doc json);
ALTER TABLE tally REPLICA IDENTITY FULL;
CREATE TABLE "Odd ""näme""
\echo :x '$apply$" (
  id int PRIMARY KEY, "te'xt %s" text, b bytea, f float8, r real, i interval, at timestamptz, d date, j jsonb, a text[], m mood,
  c char(3), o boolean, cash money, x xml, p point);
CREATE VIEW odd AS TABLE "Odd ""näme""
\echo :x '$apply$";

INSERT INTO teams SELECT g, 'team ' || g FROM generate_series(1, 8) g;
INSERT INTO people (team, boss, email, pay) SELECT 1 + g % 8, nullif(g / 2, 0), g || '@example.org', g * 1.5 FROM generate_series(1, 40) g;
UPDATE teams SET lead = id;
INSERT INTO events (day, person) SELECT g % 10, 1 + g % 40 FROM generate_series(1, 80) g;
INSERT INTO remarks (event, day, position) SELECT id, day, id FROM events WHERE id <= 40;
INSERT INTO tally SELECT g % 4, 1.10, '{"a":  1.0}' FROM generate_series(1, 12) g UNION ALL VALUES (NULL::int, NULL::numeric, NULL::json);
INSERT INTO odd VALUES
  (1, E'it''s \\ :x :''x''\n\\q\r\n\\.\n$apply$ -- é 😀\t', '\x00ff5c', 0.1::float8 + 0.2, 0.1, '-1 mon 2 days -03:00:00.5',
    '0044-03-15 12:00+00 BC', '2020-02-01', 'null', '{NULL,"NULL","a,b"}', 'sad', 'a', true, 12.34, 'a<b/>', '(0.1,2)'),
  (2, repeat('é\', 60000), convert_to(repeat('xy', 60000), 'UTF8'), 'NaN', '-0', '-1 year -1 day', 'infinity', '-infinity', '{"a": 1.10}',
    '{}', 'happy', '', false, -1, '', '(1e300,0)'),
  (3, '', '', '-Infinity', 1e-40, '0', '2020-06-01 12:00:00.123456+02', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);

CREATE TABLE notes (id int PRIMARY KEY, body text, edits int NOT NULL DEFAULT 0);
CREATE FUNCTION count_edit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.edits := OLD.edits + 1; RETURN NEW; END';
CREATE TRIGGER count_edit BEFORE UPDATE ON notes FOR EACH ROW EXECUTE FUNCTION count_edit();
INSERT INTO notes VALUES (1, 'first');

CREATE SCHEMA extras;
CREATE EXTENSION ltree SCHEMA extras;
CREATE TABLE paths (path extras.ltree PRIMARY KEY);
INSERT INTO paths VALUES ('a.b');
CREATE FUNCTION depth() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'depth %', nlevel(NEW.path); RETURN NULL; END$$;
CREATE TRIGGER depth AFTER INSERT ON paths FOR EACH ROW EXECUTE FUNCTION depth();

CREATE ROLE analyst LOGIN;
GRANT SELECT ON ALL TABLES IN SCHEMA public TO analyst;
REVOKE SELECT ON events_early, events_late FROM analyst;
CREATE TABLE secrets (id int PRIMARY KEY, team int REFERENCES teams ON DELETE CASCADE, word text);
GRANT SELECT (id, team) ON secrets TO analyst;
CREATE TABLE private (id int PRIMARY KEY);
ALTER TABLE private ENABLE ROW LEVEL SECURITY;
GRANT SELECT ON private TO analyst;
CREATE TABLE ancestor (id int PRIMARY KEY);
CREATE TABLE heir (word text, PRIMARY KEY (id)) INHERITS (ancestor);
GRANT SELECT ON ancestor TO analyst;
