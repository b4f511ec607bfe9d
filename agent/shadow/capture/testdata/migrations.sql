Migrations, each with a name, what there is before on one line, and one message to the server a line.

-- key dropped in the same transaction
CREATE TABLE m1 (id int PRIMARY KEY, v int); INSERT INTO m1 VALUES (1, 1), (2, 2)
BEGIN
ALTER TABLE m1 DROP CONSTRAINT m1_pkey
UPDATE m1 SET v = 3
DELETE FROM m1 WHERE id = 1
ALTER TABLE m1 ADD PRIMARY KEY (id)
UPDATE m1 SET v = 4
COMMIT
UPDATE m1 SET v = 5

-- key column dropped, and with its type
CREATE TYPE t2 AS ENUM ('a'); CREATE TABLE m2 (id int, v int, PRIMARY KEY (id)); CREATE TABLE n2 (k t2 PRIMARY KEY, v int); INSERT INTO m2 VALUES (1, 1); INSERT INTO n2 VALUES ('a', 1)
ALTER TABLE m2 DROP COLUMN id; UPDATE m2 SET v = 2
DROP TYPE t2 CASCADE
UPDATE n2 SET v = 2

-- identity taken away
CREATE TABLE m3 (id int PRIMARY KEY, v int); INSERT INTO m3 VALUES (1, 1)
ALTER TABLE m3 REPLICA IDENTITY NOTHING
UPDATE m3 SET v = 2

-- index of the identity dropped
CREATE TABLE m4 (id int NOT NULL, v int); CREATE UNIQUE INDEX i4 ON m4 (id); ALTER TABLE m4 REPLICA IDENTITY USING INDEX i4; INSERT INTO m4 VALUES (1, 1)
DROP INDEX CONCURRENTLY i4
DELETE FROM m4

-- key made deferrable
CREATE TABLE m5 (id int PRIMARY KEY, v int); INSERT INTO m5 VALUES (1, 1)
ALTER TABLE m5 DROP CONSTRAINT m5_pkey, ADD PRIMARY KEY (id) DEFERRABLE INITIALLY DEFERRED
UPDATE m5 SET id = id + 1

-- key of a partitioned table and of heirs
CREATE TABLE m6 (id int PRIMARY KEY, v int) PARTITION BY RANGE (id); CREATE TABLE m6a PARTITION OF m6 DEFAULT; CREATE TABLE n6 (id int, v int); CREATE TABLE n6a (PRIMARY KEY (id)) INHERITS (n6); INSERT INTO m6 VALUES (1, 1); INSERT INTO n6a VALUES (1, 1)
ALTER TABLE m6 DROP CONSTRAINT m6_pkey; UPDATE m6 SET v = 2
ALTER TABLE n6 DROP COLUMN id; UPDATE n6 SET v = 2

-- unlogged, said in many ways
CREATE SCHEMA aside; CREATE TABLE m7 (id int PRIMARY KEY); CREATE TABLE "M 7;" (id int); CREATE TABLE aside.n7 (id int PRIMARY KEY); CREATE TABLE o7 (id int); CREATE TABLE p7 (id int); CREATE TABLE q7 (id int); CREATE TABLE r7 (id int); CREATE TABLE s7 (id int); CREATE TABLE t7 (id int); CREATE FUNCTION f7() RETURNS void LANGUAGE plpgsql AS 'BEGIN ALTER TABLE r7 SET UNLOGGED; END'
ALTER TABLE m7 SET UNLOGGED
alter table if exists only public . "M 7;" set unlogged
SET search_path = aside, public; ALTER TABLE n7 ADD v int, SET UNLOGGED
DO $$ BEGIN EXECUTE format('ALTER TABLE %I SET UNLOGGED', 'o' || 7); END $$
ALTER TABLE /* not ; yet */ p7 -- now
BEGIN; ALTER TABLE p7 SET UNLOGGED; ALTER TABLE q7 SET UNLOGGED, ALTER id SET NOT NULL; COMMIT
SELECT f7()
ALTER TABLE s7 SET UNLOGGED; ALTER TABLE s7 SET LOGGED; UPDATE s7 SET id = 2
/* first; */ ALTER TABLE t7 SET UNLOGGED /* last ** */
ALTER TABLE m7 SET LOGGED
ALTER TABLE missing SET UNLOGGED
ALTER TABLE IF EXISTS missing SET UNLOGGED

-- what fails without a publication too
CREATE TABLE m8 (id int PRIMARY KEY); CREATE TABLE n8 (id int REFERENCES m8)
ALTER TABLE m8 SET UNLOGGED
SET ROLE stranger
ALTER TABLE m8 SET UNLOGGED
ALTER TABLE m8 DROP CONSTRAINT m8_pkey CASCADE
SET ROLE owner
CREATE TEMP TABLE passing (id int PRIMARY KEY)
ALTER TABLE passing SET UNLOGGED
ALTER TABLE passing DROP CONSTRAINT passing_pkey; UPDATE passing SET id = 1

-- generated column added to a table whose rows are its identity
CREATE TABLE m9 (id int, v int); ALTER TABLE m9 REPLICA IDENTITY FULL; INSERT INTO m9 VALUES (1, 1)
ALTER TABLE m9 ADD w int GENERATED ALWAYS AS (v + 1) STORED
UPDATE m9 SET v = 2

-- 18: virtual generated columns
CREATE TABLE m10 (id int, v int); ALTER TABLE m10 REPLICA IDENTITY FULL; CREATE TABLE n10 (id int PRIMARY KEY, v int, w int GENERATED ALWAYS AS (v + 1)); INSERT INTO m10 VALUES (1, 1); INSERT INTO n10 VALUES (1, 1)
ALTER TABLE m10 ADD w int GENERATED ALWAYS AS (v + 1)
UPDATE m10 SET v = 2
ALTER TABLE n10 ALTER w SET EXPRESSION AS (v + 2)
UPDATE n10 SET v = 2

-- settings of the session, and text that names no table
CREATE SCHEMA hidden; CREATE TABLE hidden.m11 (id int PRIMARY KEY); CREATE TABLE m11 (id int PRIMARY KEY, v int); CREATE TABLE n11 (id int PRIMARY KEY); CREATE TABLE "o.11" (id int); CREATE TABLE "P ""11" (id int); CREATE TABLE q11 (id int); CREATE TABLE r11 (id int); INSERT INTO m11 VALUES (1, 1)
SET standard_conforming_strings = off; SET escape_string_warning = off; SET backslash_quote = off
ALTER TABLE m11 ADD a int DEFAULT 1
ALTER TABLE n11 SET UNLOGGED
SET quote_all_identifiers = on; SET row_security = off; SET DateStyle = 'SQL, DMY'; SET check_function_bodies = off; SET plpgsql.extra_errors = 'all'
SET lock_timeout = '1ms'; ALTER TABLE "o.11" SET UNLOGGED; ALTER TABLE m11 ADD b int
SET search_path = ''
ALTER TABLE public."P ""11" SET UNLOGGED; ALTER TABLE public.m11 ADD c int
ALTER TABLE m11 SET UNLOGGED
SET search_path = "no such", public, pg_catalog; SET standard_conforming_strings = on
DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM pg_tables WHERE tablename = 'q11' LOOP EXECUTE 'ALTER TABLE '||r.schemaname||'.'||r.tablename||' SET UNLOGGED'; END LOOP; END $$
DO $$ BEGIN ALTER TABLE m11 ADD d int; IF false THEN EXECUTE 'ALTER TABLE a.b.c.d SET UNLOGGED'; END IF; END $$
ALTER TABLE m11 ADD e int; SELECT 'ALTER TABLE a.b.c.d SET UNLOGGED; ALTER TABLE other.public.m11 SET UNLOGGED; ALTER TABLE "" SET UNLOGGED'
ALTER TABLE r11 ADD a int; SELECT 'ALTER TABLE a.b.c.d SET UNLOGGED'; ALTER TABLE r11 SET UNLOGGED
SET foreshadow.named = 'anything'; ALTER TABLE m11 ADD f int
ALTER TABLE m11 DROP CONSTRAINT m11_pkey; UPDATE m11 SET v = 2
REVOKE ALL ON SCHEMA hidden FROM owner
ALTER TABLE m11 ADD g int; SELECT 'ALTER TABLE hidden.m11 SET UNLOGGED'
ALTER TABLE hidden.m11 SET UNLOGGED
