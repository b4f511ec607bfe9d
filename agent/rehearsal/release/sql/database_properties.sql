-- Gives a database the owner, the privileges and the settings of its template, which CREATE DATABASE does not copy.
UPDATE pg_database copied SET datdba = original.datdba, datacl = original.datacl
  FROM pg_database original WHERE original.datname = {from} AND copied.datname = {to};

INSERT INTO pg_db_role_setting
SELECT copied.oid, setrole, setconfig
  FROM pg_db_role_setting JOIN pg_database original ON original.oid = setdatabase, pg_database copied
 WHERE original.datname = {from} AND copied.datname = {to}
