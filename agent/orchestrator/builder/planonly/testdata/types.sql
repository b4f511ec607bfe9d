CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE FUNCTION never_in_copy(int) RETURNS bool LANGUAGE sql AS 'SELECT $1 / (current_database() <> ''copy'')::int = $1';
CREATE DOMAIN positive AS integer CHECK (public.never_in_copy(VALUE));
CREATE TABLE kinds (id bigserial PRIMARY KEY, a varchar(20), b char(4), c numeric(10,2), d date, e timestamptz, f mood,
  g positive, h int[], i text[], j jsonb, k inet, l tsvector, m uuid, n interval, o bytea, p int4range, q float8, r point,
  s text COLLATE "C", gone int, t bool);
ALTER TABLE kinds DROP COLUMN gone;
INSERT INTO kinds SELECT x, 'v' || x % 90, 'b' || x % 7, x % 333 + 0.25, date '2026-01-01' + x % 400,
  timestamptz '2026-01-01 00:00Z' + x * interval '1 hour', (ARRAY['sad', 'ok', 'ok', 'happy'])[1 + x % 4]::mood, 1 + x % 50,
  ARRAY[x % 5, x % 11], ARRAY['t' || x % 4, 'quo"te', 'com,ma'], jsonb_build_object('k', x % 3),
  ('10.0.0.' || x % 200)::inet, to_tsvector('simple', 'word' || x % 9 || ' common'), md5((x % 500)::text)::uuid,
  (x % 20) * interval '1 minute', decode(md5((x % 30)::text), 'hex'), int4range(x, x + 10), sqrt(x % 77), point(x, 1),
  CASE WHEN x % 3 = 0 THEN NULL ELSE 'c' || x % 1000 END, x % 2 = 0 FROM generate_series(1, 5000) x;
CREATE INDEX ON kinds (lower(a));
CREATE INDEX ON kinds (f, g);
CREATE INDEX ON kinds USING gin (i);
CREATE INDEX ON kinds USING gin (l);
CREATE INDEX ON kinds USING gist (p);
CREATE INDEX ON kinds USING brin (e);
CREATE INDEX ON kinds USING hash (m);
CREATE INDEX ON kinds (s) WHERE t;
CREATE STATISTICS together (ndistinct, dependencies) ON a, g, t FROM kinds;
CREATE TABLE parts (id bigint, at date, v text, PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
CREATE TABLE parts_1 PARTITION OF parts FOR VALUES FROM ('2026-01-01') TO ('2026-07-01');
CREATE TABLE parts_2 PARTITION OF parts FOR VALUES FROM ('2026-07-01') TO ('2027-01-01');
INSERT INTO parts SELECT x, date '2026-01-01' + x % 365, 'v' || x % 10 FROM generate_series(1, 3000) x;
CREATE MATERIALIZED VIEW sums AS SELECT f, g, count(*) FROM kinds GROUP BY 1, 2;
CREATE TABLE empty (id int PRIMARY KEY);
VACUUM ANALYZE;
