-- Tables on which the planner fails unless public is in the search path. With public, it would run guard() as the agent.
CREATE FUNCTION guard() RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN
  ASSERT current_setting('application_name') NOT LIKE 'foreshadow%', 'a user''s function ran as the agent';
  RETURN 1;
END $$;
CREATE FUNCTION size(text) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT length($1)';
CREATE TABLE indexed (id int PRIMARY KEY, v text, c regclass DEFAULT 'indexed');
CREATE INDEX ON indexed (size(v));
CREATE TABLE analyzed (id int PRIMARY KEY, v text);
CREATE STATISTICS sizes ON (size(v)) FROM analyzed;
CREATE TABLE checked (id int PRIMARY KEY, v text CHECK (size(v) > 0));
ALTER DATABASE postgres SET constraint_exclusion = on;
-- From PostgreSQL 17 on, CREATE INDEX would reject this body.
CREATE OR REPLACE FUNCTION size(text) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT length($1) * guard()';

INSERT INTO indexed SELECT g, (ARRAY[NULL, '', '\N', E'\b\f\n\r\t\013\\n'])[1 + g % 4] FROM generate_series(1, 500) g;
INSERT INTO indexed VALUES (0, repeat(E'large\n', 200000));
INSERT INTO analyzed VALUES (1, 'a');
INSERT INTO checked VALUES (1, 'a');
