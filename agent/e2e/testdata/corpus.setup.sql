-- What the corpus and the random queries ask. tame and wild have the same columns: tame's values are those of every day, many of them equal, with
-- NULLs; wild's are the ends of their types. odd has the types that only PostgreSQL computes with.
CREATE ROLE reader LOGIN;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE TYPE pair AS (x int, y text);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE DOMAIN word AS varchar(8);
CREATE TABLE tame (id int PRIMARY KEY, g int, i2 smallint, i4 int, i8 bigint, p numeric(10,2), q numeric(18,6), f4 real, f8 float8, w float8, b boolean, s text, v varchar(12),
  d date, ts timestamp, tz timestamptz, iv interval, tm time, u uuid, y bytea, e mood, parent int);
CREATE TABLE wild (LIKE tame INCLUDING ALL);
INSERT INTO tame SELECT i, i % 5, nullif(i % 7 - 3, 2), CASE WHEN i % 6 <> 0 THEN i * 37 % 100 - 50 END, CASE WHEN i % 9 <> 0 THEN i * 7919::bigint * 1000003 % 100000 END,
  CASE WHEN i % 8 <> 0 THEN (i * 7919 % 20000) / 100.0 - 100 END, CASE WHEN i % 10 <> 0 THEN (i * 104729 % 2000000) / 1000.0 / 7 - 100 END,
  CASE WHEN i % 7 <> 0 THEN (i % 16) / 4.0 - 1.1 END, CASE WHEN i % 11 <> 0 THEN i / 7.0 - 2 END, CASE WHEN i % 5 <> 0 THEN i / 8.0 - 2 END,
  CASE i % 4 WHEN 0 THEN true WHEN 1 THEN false WHEN 2 THEN i % 3 = 0 END,
  CASE WHEN i % 9 <> 0 THEN (ARRAY['apple', 'Banana', 'cherry pie', 'apple', '', 'Äpfel', 'a_b%c', 'straße', ' lead', 'x,y,,z'])[i % 10 + 1] END,
  CASE WHEN i % 4 <> 0 THEN (ARRAY['one', 'two', 'three', '4', '-5', '6.50', 'true'])[i % 7 + 1] END,
  CASE WHEN i % 12 <> 0 THEN date '2026-02-25' + i % 20 END, CASE WHEN i % 13 <> 0 THEN timestamp '2026-03-07 22:30:00.25' + i % 15 * interval '1 hour 17 minutes' END,
  CASE WHEN i % 14 <> 0 THEN timestamptz '2026-10-31 20:00:00.125+00' + i % 25 * interval '47 minutes' END,
  CASE WHEN i % 6 <> 0 THEN make_interval(months => i % 3, days => i % 5, hours => i % 7 - 3, secs => i % 4 * 0.5) END, CASE WHEN i % 5 <> 0 THEN time '00:30' + i * interval '41 minutes 1.5 seconds' END,
  CASE WHEN i % 6 <> 0 THEN md5((i % 20)::text)::uuid END, CASE WHEN i % 5 <> 0 THEN decode(lpad(to_hex(i * 31), 4, '0'), 'hex') END,
  CASE WHEN i % 5 <> 0 THEN (ARRAY['sad', 'ok', 'happy'])[i % 3 + 1]::mood END, nullif(i / 2, 0)
FROM generate_series(1, 40) i;
INSERT INTO wild VALUES
  (1, 1, 32767, 2147483647, 9223372036854775807, 99999999.99, 999999999999.999999, 3.4028235e38, 1.7976931348623157e308, 0.5, true, E'tab\tnew\nline', 'a''b"c\d', 'infinity', 'infinity', 'infinity', '178000000 years', '24:00:00', 'ffffffff-ffff-ffff-ffff-ffffffffffff', '\xff00', 'happy', NULL),
  (2, 1, -32768, -2147483648, -9223372036854775808, -99999999.99, -999999999999.999999, -3.4028235e38, -1.7976931348623157e308, -0.5, false, '', '', '-infinity', '-infinity', '-infinity', '-178000000 years', '00:00:00', '00000000-0000-0000-0000-000000000000', '\x', 'sad', 1),
  (3, 2, 0, 0, 0, 0.00, 0.000000, 0, 0, 0, NULL, ' ', '  pad  ', '0044-03-15 BC', '0044-03-15 12:00 BC', '0044-03-15 12:00+00 BC', '0', '12:00:00', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '\x00', 'ok', 1),
  (4, 2, 1, 1, 1, 0.01, 0.000001, 1.1754944e-38, 5e-324, 1, true, 'İıſßŒ', 'ÀÉ', '0001-01-01', '0001-01-01', '0001-01-01 00:00+00', '1 microsecond', '00:00:00.000001', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a12', '\x0001', 'ok', 2),
  (5, 3, -1, -1, -1, -0.01, -0.000001, -1e-45, -2.2250738585072014e-308, -1, false, '日本語テキスト', '😀😀', '9999-12-31', '9999-12-31 23:59:59.999999', '9999-12-31 23:59:59.999999+00', '-1 microsecond', '23:59:59.999999', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a13', '\xdeadbeef', NULL, 2),
  (6, 3, 2, 10, 100, 0.50, 0.500000, 0.1, 0.1, 2.5, NULL, '%_\', '100%', '2024-02-29', '2024-02-29 23:59:59.5', '2024-02-29 23:59:59.5+00', '1 mon', '06:30', NULL, '\x5c', 'happy', 3),
  (7, NULL, 3, 20, 200, 1.50, 1.500000, 1e6, 1e15, 3.5, true, 'NULL', 'null', '2000-02-29', '2000-01-01', '2000-01-01 00:00+00', '1 mon 15 days -3:00:00.5', '06:30:30.5', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '\x00ff', 'sad', 4),
  (8, 4, 4, 30, 300, 2.50, 2.500000, 16777216, 9007199254740993, 4.5, false, 'é', 'é', '1900-03-01', '2026-03-08 02:30:00', '2026-03-08 06:59:59.999999+00', '-1 mon +32 days 01:00', '02:30', NULL, NULL, NULL, 5),
  (9, 4, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 5),
  (10, 5, -5, -50, -500, -2.50, -2.500000, 'NaN', 'NaN', -2.5, true, 'aaa', 'aaa', '2026-11-01', '2026-11-01 01:30:00', '2026-11-01 05:30+00', '2 years -3 mons', '01:30', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a15', '\x616161', 'ok', 8),
  (11, 5, 7, -3, 7, 33.33, 0.333333, 'Infinity', 'Infinity', 1.25, false, 'aAa', 'AAA', '2026-03-08', '2026-11-01 00:59:59', '2026-11-01 06:30+00', '1 day', '23:59:59', NULL, '\x41', 'ok', 9),
  (12, 5, -7, 3, -7, -33.33, -0.333333, '-Infinity', '-Infinity', -1.25, NULL, E'\\', E'\n', '1582-10-04', '1582-10-15', '1883-11-18 16:59:59+00', '25:00:00', '04:05:06.789', NULL, '\x5c5c', 'happy', 12),
  (13, 6, 10, 1000000007, 4611686018427387904, 12345678.90, 123456789012.345678, 123456.79, 123456789.12345679, 0.125, true, 'word word  word', 'a.b.c', '1969-12-31', '1969-12-31 23:59:59.999999', '1969-12-31 23:59:59.999999+00', '-1 day 23:59:59', '13:14:15.161718', 'b0eebc99-9c0b-4ef8-bb6d-6bb9bd380a16', '\x2061', 'sad', 13),
  (14, 6, -10, -1000000007, -4611686018427387904, 0.10, 0.100000, 3.14159274, 3.141592653589793, -0.125, false, '2026-01-01', '42', '1970-01-01', '1970-01-01', '1970-01-01 00:00+00', '100 days 100:00:00', '19:00', NULL, '\x7f', NULL, 14);
CREATE TABLE odd (id int PRIMARY KEY, nn numeric, big numeric(60,20), tiny numeric(5,7), neg numeric(4,-2), c char(5), ints int[], texts text[], grid int[], moods mood[], js json, jb jsonb, r int4range, nr numrange, dr daterange, tr tstzrange, mr int4multirange,
  bits bit(5), vb varbit, ip inet, net cidr, mac macaddr, cash money, dom positive, wd word, pr pair, x xid, l pg_lsn, ch "char", n name, o oid, reg regclass, tt timetz, pt point, bx box, xm xml, tsv tsvector, tsq tsquery, i3 interval hour to second, iso text COLLATE "en-x-icu", doubled int GENERATED ALWAYS AS (id * 2) STORED);
INSERT INTO odd SELECT i, (ARRAY[0, 1.0, 1.00, -7.5, 'NaN', 'Infinity', '-Infinity', 123456789012345678901234567890123456789012345.678901234567890, 1e-30, NULL]::numeric[])[i], (ARRAY[1, -1, 12345678901234567890123456789012345678.5])[i]::numeric, (i * 0.00012345)::numeric(5,7), i * 1249,
  (ARRAY['a', 'b  ', 'ab', '', ' x', 'abcde', 'a ', NULL])[i], ARRAY[i, NULL, i * 2], CASE WHEN i < 9 THEN ARRAY['x' || i, NULL, 'a,b', '"q"', ''] END, CASE WHEN i < 5 THEN ARRAY[[i, 2], [3, i * 4]] ELSE '[2:3]={5,6}' END,
  ARRAY['ok', (ARRAY['sad', 'happy'])[i % 2 + 1]]::mood[], ('{"a": ' || i || ', "a": [1,  2.50], "b":{"c":null}}')::json,
  (ARRAY['{"k": 1, "n": 1.50, "s": "text", "a": [1, 2, {"b": "deep"}], "t": true, "z": null}', '{"k": 2, "n": 1e2, "s": "\u00e9\"q\"", "a": []}', '[1, "two", null, false, 3.0]', '"scalar"', '42', 'null', '{}', '{"k": "1", "o": {"p": {"q": [10, 20]}}}', NULL, '{"big": 12345678901234567890.123456789, "": "empty"}']::jsonb[])[i],
  CASE WHEN i <> 4 THEN int4range(i, i * 2, '(]') ELSE 'empty' END, numrange(i / 2.0, NULL, '[)'), daterange(NULL, date '2026-01-01' + i), tstzrange('2026-01-01 00:00+00', timestamptz '2026-01-01 00:00+00' + i * interval '5 hours'), int4multirange(int4range(1, i + 1), int4range(i + 5, i + 9)),
  (i * 3)::bit(5), (i::bit(8))::varbit, ('192.168.' || i || '.1/24')::inet, ('10.' || i || '.0.0/16')::cidr, ('08:00:2b:01:02:0' || i % 10)::macaddr, (i * 1234.565)::numeric::money, nullif(i, 3), 'w' || i, ROW(nullif(i, 2), 'p' || nullif(i, 2))::pair, i::text::xid, ('0/' || i)::pg_lsn,
  chr(64 + i)::"char", ('n' || i)::name, i::oid, 'pg_class'::regclass, ('12:0' || i % 10 || ':00+0' || i % 10)::timetz, point(i, -i), box(point(0, 0), point(i, i)), ('<a b="' || i || '">t</a>')::xml, to_tsvector('simple', 'the quick fox ' || i), to_tsquery('simple', 'fox & ' || i), i * interval '1 day 01:02:03.4',
  (ARRAY['b', 'A', 'a', 'B', 'ä', 'Z', 'z', 'é', 'e', 'É'])[i]
FROM generate_series(1, 10) i;
CREATE TABLE spans (id int PRIMARY KEY, iv interval);
INSERT INTO spans VALUES (1, '1 month'), (2, '30 days');
CREATE TABLE empty (id int PRIMARY KEY, i4 int, p numeric(10,2), s text, f8 float8, tz timestamptz);
CREATE TABLE cased (id int PRIMARY KEY, "A" int, a text, "ID" numeric(10,2), "Aa" date, "aA" text, "from" int, rowid int, lo int, "ünïcode 😀" int, "say ""hi""" int, "Ü" int, "ü" text, "ı" int, "İ" text);
INSERT INTO cased SELECT i, i * 10, 'x' || i, i + 0.5, date '2026-01-01' + i, 'y' || i, i, -i, i * 2, i * 3, i * 4, i * 5, 'u' || i, i * 6, 'i' || i FROM generate_series(1, 3) i;
CREATE TABLE tallies (id int PRIMARY KEY, count int, nextval int);
INSERT INTO tallies VALUES (1, 7, 8), (2, 9, 10);
CREATE TABLE "Cased" (id int PRIMARY KEY, v text);
INSERT INTO "Cased" VALUES (7, 'other');
-- Domains whose constraints read a table, call what the reader may not, or were never tried on the rows; and domains of domains.
CREATE TABLE codes (c text PRIMARY KEY);
INSERT INTO codes VALUES ('a'), ('b');
CREATE FUNCTION listed(text) RETURNS bool STABLE LANGUAGE sql AS 'SELECT EXISTS (SELECT FROM codes WHERE c = $1)';
CREATE FUNCTION few(int) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT $1 < 8';
REVOKE EXECUTE ON FUNCTION few FROM PUBLIC;
CREATE DOMAIN code AS text CHECK (VALUE IS NULL OR listed(VALUE));
CREATE DOMAIN week AS int[] CHECK (few(cardinality(VALUE)));
CREATE DOMAIN later AS int[];
CREATE DOMAIN small AS positive CHECK (VALUE < 10);
CREATE DOMAIN price AS numeric(10,2);
CREATE DOMAIN cost AS price;
CREATE TABLE checked (id int PRIMARY KEY, code code, codes code[], hours week, late later, small small, cost cost);
INSERT INTO checked SELECT i, (ARRAY['a', 'b'])[i], ARRAY['b', 'a'], CASE WHEN i < 4 THEN ARRAY[8, i] END, array_fill(i, ARRAY[i]), i, i * 1.5 FROM generate_series(1, 5) i;
ALTER DOMAIN later ADD CONSTRAINT short CHECK (cardinality(VALUE) < 3) NOT VALID;
CREATE VIEW tame_view AS SELECT t.id, t.s, t.p * 2 AS twice, w.d FROM tame t LEFT JOIN wild w USING (id);
GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader;
-- Views of rows that the reader may not see, in a table that he may not read. The hidden ones come first, and have what a condition may fail for.
CREATE TABLE notes (id int PRIMARY KEY, owner varchar(10), note text, n int, big bigint, share numeric(12,2), at text);
INSERT INTO notes SELECT i, CASE WHEN i <= 3000 THEN 'boss' ELSE 'reader' END, CASE WHEN i <= 3000 THEN 'secret ' || i ELSE i::text END, CASE WHEN i <= 3000 THEN 0 ELSE i END,
  CASE WHEN i <= 3000 THEN 9223372036854775807 ELSE i END, i / 4.0, CASE WHEN i <= 3000 THEN 'secret' ELSE '2026-01-01' END FROM generate_series(1, 4000) i;
CREATE TABLE owners (owner varchar(10) PRIMARY KEY, login text);
INSERT INTO owners VALUES ('boss', 'boss'), ('reader', 'reader');
CREATE VIEW mine AS SELECT * FROM notes WHERE owner = current_user;
CREATE VIEW mine_barred WITH (security_barrier) AS SELECT * FROM notes WHERE owner = current_user;
CREATE VIEW mine_joined WITH (security_barrier) AS SELECT n.* FROM notes n JOIN owners o ON o.owner = n.owner WHERE o.login = current_user;
CREATE VIEW mine_read WITH (security_barrier) AS SELECT id, note::numeric AS number, n, 100 / n AS part FROM notes WHERE owner = current_user;
CREATE VIEW mine_twice WITH (security_barrier) AS SELECT id, note, n FROM mine_joined UNION ALL SELECT id, note, n FROM mine_barred;
CREATE FUNCTION told(text) RETURNS bool IMMUTABLE COST 0.0001 LANGUAGE plpgsql AS 'BEGIN IF $1 LIKE ''secret%'' THEN RAISE EXCEPTION ''%'', $1; END IF; RETURN true; END';
GRANT SELECT ON mine, mine_barred, mine_joined, mine_read, mine_twice TO reader;
-- Users' versions of PostgreSQL's own functions and operators.
CREATE SCHEMA own;
GRANT USAGE ON SCHEMA own TO reader;
CREATE FUNCTION own.round(float8, int) RETURNS numeric LANGUAGE sql AS 'SELECT pg_catalog.round($1::numeric, $2)';
CREATE FUNCTION own.concat(text, text) RETURNS text IMMUTABLE STRICT LANGUAGE sql AS 'SELECT $1 || $2';
CREATE FUNCTION own.upper(varchar) RETURNS text IMMUTABLE LANGUAGE sql AS $$SELECT 'U:' || $1$$;
CREATE FUNCTION own.date_trunc(text, date) RETURNS date IMMUTABLE LANGUAGE sql AS 'SELECT pg_catalog.date_trunc($1, $2::timestamp)::date';
CREATE FUNCTION own.substr(text, int) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT pg_catalog.right($1, $2)';
CREATE FUNCTION own.same(varchar, varchar) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT pg_catalog.lower($1) OPERATOR(pg_catalog.=) pg_catalog.lower($2)';
CREATE OPERATOR own.= (LEFTARG = varchar, RIGHTARG = varchar, FUNCTION = own.same);
CREATE FUNCTION own.length(varchar) RETURNS int STABLE LANGUAGE sql AS 'SELECT max(id) FROM public.tame';
CREATE TABLE edges (id int PRIMARY KEY, f4 real, f8 float8, d date);
INSERT INTO edges VALUES (1, 32767.75, 2147483647.75, '4714-11-24 BC'), (2, -32768.4, -2147483648.4, NULL);
CREATE VIEW walk AS WITH RECURSIVE w (node) AS (SELECT 1 UNION ALL SELECT id FROM spans, w WHERE id <> node)
  CYCLE node SET looped TO 'yes' DEFAULT 'no' USING trail SELECT node, looped FROM w;
CREATE VIEW dated_walk AS WITH RECURSIVE w (node) AS (SELECT 1 UNION ALL SELECT id FROM spans, w WHERE id <> node)
  CYCLE node SET looped TO date '2026-01-01' DEFAULT date '2000-01-01' USING trail SELECT node, looped FROM w;
CREATE VIEW walked AS SELECT node FROM walk;
-- Functions that are not declared immutable: two that only compute, and two that read a table.
CREATE FUNCTION halved(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN n / 2; END';
CREATE FUNCTION halves(n int) RETURNS SETOF int STABLE LANGUAGE sql AS 'SELECT halved(i) FROM generate_series(1, n) i';
CREATE FUNCTION first_code() RETURNS text LANGUAGE plpgsql AS $$
DECLARE found text;
BEGIN
  SELECT min(c) INTO STRICT found FROM Codes HAVING count(*) > 0;
  RETURN found;
EXCEPTION WHEN no_data_found THEN RETURN 'none';
END $$;
CREATE FUNCTION code_label() RETURNS text LANGUAGE sql RETURN 'code ' || first_code();
-- Functions in SQL that read tables. The parameter count is hidden by the column of that name.
CREATE FUNCTION tallies_from(low int, count int) RETURNS SETOF tallies LANGUAGE sql
  AS 'SELECT * FROM tallies WHERE id >= low AND count > tallies_from.count ORDER BY id DESC;';
CREATE FUNCTION tally(int) RETURNS numeric STRICT STABLE LANGUAGE sql
  AS 'SELECT count FROM tallies WHERE id >= $1 OR $1 IS NULL ORDER BY id';
CREATE FUNCTION tally_labels(low int) RETURNS TABLE (id bigint, label text) LANGUAGE sql
  BEGIN ATOMIC SELECT t.id, 'n' || t.count FROM tallies_from(low, 0) t; END;
CREATE FUNCTION tally_pairs() RETURNS SETOF record LANGUAGE sql AS 'SELECT id, count::text FROM tallies';
CREATE FUNCTION tally_json() RETURNS SETOF json LANGUAGE sql AS 'SELECT to_json(t) FROM tallies t';
CREATE FUNCTION tally_codes() RETURNS SETOF text LANGUAGE sql AS 'SELECT first_code() FROM tallies';
CREATE FUNCTION tally_forever(n int) RETURNS SETOF int LANGUAGE sql
  AS 'SELECT f FROM tallies, tally_forever(n - 1) f WHERE false';
CREATE FUNCTION tally_sum() RETURNS SETOF numeric LANGUAGE sql AS 'SELECT sum(t.count)::numeric FROM tallies t LIMIT 1';
CREATE FUNCTION tally_after(c tallies) RETURNS SETOF int LANGUAGE sql AS 'SELECT id FROM tallies WHERE id > c.id';
CREATE FUNCTION tally_today() RETURNS SETOF date LANGUAGE sql AS $$SELECT date 'today' FROM tallies$$;
CREATE FUNCTION tally_names(text) RETURNS SETOF text LANGUAGE sql AS 'SELECT $1 || id FROM tallies';
CREATE VIEW tallied AS SELECT * FROM tally_labels(2);
GRANT SELECT ON edges, walk, dated_walk, walked, tallied TO reader;
CREATE TABLE unknowns (b boolean, n int);
INSERT INTO unknowns VALUES (NULL, NULL);
GRANT SELECT ON unknowns TO reader;
