-- Creates the tables on which changes are timed. The placeholder is the number of rows of child.
CREATE TABLE parent AS SELECT generate_series(1, 100000) AS id;
ALTER TABLE parent ADD PRIMARY KEY (id);
CREATE TABLE child AS
  SELECT i AS id, 1 + mod(i, 100000) AS parent, md5(i::text) AS code, now() AS at, mod(i, 1000) AS kind
    FROM generate_series(1, %.0f) i
   ORDER BY random();
