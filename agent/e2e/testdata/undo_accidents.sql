-- Tables for the accidents that foreshadow.undo repairs. The analyst may read all of them, but not once they are dropped.
CREATE TABLE users (id int PRIMARY KEY, email text, logins int DEFAULT 0, active boolean DEFAULT true, code char(3) DEFAULT 'a');

CREATE TABLE staff (id int PRIMARY KEY);
CREATE TABLE memberships (member int REFERENCES staff ON DELETE CASCADE, team int);
INSERT INTO staff SELECT generate_series(1, 10);
INSERT INTO memberships SELECT id, team FROM staff, unnest('{1,1,2}'::int[]) team;
CREATE TABLE audit (id serial PRIMARY KEY, member int);
CREATE FUNCTION record_leaver() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN INSERT INTO public.audit (member) VALUES (OLD.id); RETURN NULL; END';
CREATE TRIGGER record_leaver AFTER DELETE ON staff FOR EACH ROW EXECUTE FUNCTION record_leaver();

CREATE TABLE contacts (id int PRIMARY KEY, "φone's" varchar(9), city text);
CREATE TABLE plans (id int PRIMARY KEY, price numeric(6, 2));
CREATE TABLE tiers (id int PRIMARY KEY, name text);
CREATE TABLE dues (id int PRIMARY KEY, total int);
CREATE TABLE fees (id int PRIMARY KEY, total int);
INSERT INTO contacts VALUES (1, '555', 'Oslo'), (2, NULL, 'Rome');
INSERT INTO plans VALUES (1, 9.5);
INSERT INTO tiers VALUES (1, 'gold');
INSERT INTO dues VALUES (1, 10), (2, 20), (3, 30);
INSERT INTO fees TABLE dues;

CREATE TABLE votes (id int PRIMARY KEY, total int);
INSERT INTO votes TABLE dues;

CREATE TABLE accounts (id int PRIMARY KEY, password text, name text UNIQUE);
INSERT INTO accounts VALUES (1, 'x', 'a'), (2, 'y', 'b'), (3, 'z', 'c');

CREATE ROLE analyst LOGIN;
GRANT SELECT ON ALL TABLES IN SCHEMA public TO analyst;
CREATE ROLE bob LOGIN;
GRANT SELECT (id, "φone's", city) ON contacts TO bob;
CREATE ROLE alice LOGIN BYPASSRLS IN ROLE pg_read_all_data;
