-- Tables with the keys of today's applications. Each has 600 rows from the 300 days before 2026-11-22.
CREATE VIEW steps AS
SELECT n, at, (extract(epoch FROM at) * 1000)::bigint AS ms, md5(n::text) AS hash,
  translate(encode(sha256(n::text::bytea), 'base64'), '+/', 'xy') AS letters
FROM generate_series(1, 600) n, LATERAL (SELECT timestamptz '2026-11-22 11:00Z' - (600 - n) * interval '12 hours') t(at);

CREATE FUNCTION base32(n bigint, width int) RETURNS text LANGUAGE sql IMMUTABLE AS $$
  SELECT string_agg(substr('0123456789ABCDEFGHJKMNPQRSTVWXYZ', (n >> 5 * i & 31)::int + 1, 1), '' ORDER BY i DESC)
  FROM generate_series(0, width - 1) i $$;
CREATE FUNCTION uuid_of(digits text, version text) RETURNS uuid LANGUAGE sql IMMUTABLE AS $$
  SELECT overlay(overlay(left(digits, 32) PLACING version FROM 13) PLACING '9' FROM 17)::uuid $$;
CREATE FUNCTION time_of(key uuid) RETURNS timestamptz LANGUAGE sql IMMUTABLE AS $$
  SELECT to_timestamp(('x' || replace(key::text, '-', ''))::bit(48)::bigint / 1000.0) $$;

CREATE TABLE accounts (id uuid PRIMARY KEY, customer text UNIQUE, invite varchar(6) UNIQUE, license text UNIQUE,
  external text UNIQUE, hashed bigint UNIQUE, created_at timestamptz NOT NULL);
INSERT INTO accounts SELECT uuid_of(hash, '4'), 'cus_' || left(letters, 14), base32(hashint8(n)::bigint, 6),
  upper(overlay(overlay(left(hash, 17) PLACING '-' FROM 6) PLACING '-' FROM 12)), 'usr_' || uuid_of(reverse(hash), '5'),
  hashtextextended(hash, 0), at FROM steps;

-- These have no time but that in the key.
CREATE TABLE chats (id uuid PRIMARY KEY, parent_id uuid REFERENCES chats);
INSERT INTO chats SELECT id, CASE WHEN n % 2 = 0 THEN lag(id) OVER (ORDER BY n) END
FROM steps, uuid_of(lpad(to_hex(ms), 12, '0') || hash, '7') id;
CREATE TABLE messages (id text PRIMARY KEY, chat_id uuid NOT NULL REFERENCES chats);
INSERT INTO messages SELECT 'msg_' || base32(ms + 60000 * k, 10) || base32(hashtextextended(hash, k), 12) || '0000',
  uuid_of(lpad(to_hex(ms), 12, '0') || hash, '7') FROM steps, generate_series(1, 2) k;

CREATE TABLE statuses (id bigint PRIMARY KEY, uri text UNIQUE, reply_to_id bigint REFERENCES statuses, created_at timestamp NOT NULL);
INSERT INTO statuses SELECT id, 'https://example.org/statuses/' || CASE WHEN n % 3 = 0 THEN 110000000000000000 + n ELSE id END,
  CASE WHEN n % 2 = 0 THEN lag(id) OVER (ORDER BY n) END, at AT TIME ZONE 'UTC'
FROM steps, LATERAL (SELECT ((ms - 1500000000000) << 22) + 4096) s(id);

CREATE TABLE hooks (id serial PRIMARY KEY, body jsonb NOT NULL, email text NOT NULL, created_at timestamptz NOT NULL,
  delivery bigint GENERATED ALWAYS AS ((body #>> '{delivery,number}')::bigint) STORED UNIQUE,
  address text GENERATED ALWAYS AS (lower(email)) STORED UNIQUE);
CREATE UNIQUE INDEX ON hooks ((body ->> 'ref'));
INSERT INTO hooks (body, email, created_at) SELECT jsonb_build_object('ref', 'evt_' || hash, 'kind', 'paid', 'delivery',
  jsonb_build_object('number', 7 * n)), 'User' || n || '@example.org', at FROM steps;

-- The primary deletes these rows after 15 days.
CREATE TABLE events (id uuid PRIMARY KEY, created_at timestamptz NOT NULL);
INSERT INTO events SELECT uuid_of(lpad(to_hex(ms), 12, '0') || reverse(hash), '7'), at FROM steps WHERE n > 570;

-- This type stands in for pgvector's, which also has casts to and from real[].
CREATE TYPE vector AS (elements real[]);
CREATE FUNCTION elements_of(v vector) RETURNS real[] LANGUAGE sql IMMUTABLE AS 'SELECT v.elements';
CREATE FUNCTION vector_of(elements real[]) RETURNS vector LANGUAGE sql IMMUTABLE AS 'SELECT ROW(elements)::public.vector';
CREATE CAST (vector AS real[]) WITH FUNCTION elements_of;
CREATE CAST (real[] AS vector) WITH FUNCTION vector_of;
CREATE TABLE chunks (id serial PRIMARY KEY, angle int, embedding vector, created_at timestamptz NOT NULL);
INSERT INTO chunks (angle, embedding, created_at)
SELECT a, vector_of(ARRAY[sin(a), cos(a) * 0.6, cos(a) * 0.8]::real[]), at FROM steps, abs(-3 * n) a;
