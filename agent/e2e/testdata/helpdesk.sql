-- A help desk with two years of rising use, ending now. The psql variable rows is the approximate number of rows. It has
-- what makes a build expensive: tenants, states, counters, unique texts, random keys, documents and partitions.
SET jit = off;
SET maintenance_work_mem = '256MB';
SELECT greatest(10, :rows / 2500) AS companies, :rows / 25 AS people, :rows / 5 AS tickets, :rows / 4 AS visits,
  date_trunc('second', now()) AS today \gset

-- The creation time of row i of n, and a repeatable choice among the first rows of another table.
CREATE FUNCTION pg_temp.created(i bigint, n bigint) RETURNS timestamptz IMMUTABLE
  RETURN to_timestamp(extract(epoch FROM timestamptz :'today')::float8 - 730 * 86400 * (1 - (i::float8 / n) ^ 0.8));
CREATE FUNCTION pg_temp.earlier(i bigint, n bigint, parents bigint) RETURNS bigint IMMUTABLE
  RETURN 1 + (hashint8extended(i, n) & 2147483647) % greatest(1, (i - 1) * parents / n);

CREATE TABLE companies (id serial, domain text NOT NULL, created_at timestamptz NOT NULL);
INSERT INTO companies (domain, created_at)
SELECT 'company' || i || '.example', pg_temp.created(i - 1, :companies) FROM generate_series(1, :companies) i;

CREATE TABLE people (id bigserial, company_id integer NOT NULL, login varchar(80) NOT NULL, created_at timestamptz NOT NULL);
INSERT INTO people (company_id, login, created_at)
SELECT pg_temp.earlier(i, :people, :companies), left(md5(i::text), 12) || '@example.org', pg_temp.created(i - 1, :people)
FROM (SELECT generate_series(1, :people) AS i) numbers;

CREATE TABLE tickets (id bigserial, company_id integer NOT NULL, author_id bigint NOT NULL, title varchar(100) NOT NULL,
  status text NOT NULL, reply_count integer NOT NULL, created_at timestamptz NOT NULL, closed_at timestamptz,
  updated_at timestamptz NOT NULL);
INSERT INTO tickets (company_id, author_id, title, status, reply_count, created_at, closed_at, updated_at)
SELECT pg_temp.earlier(author, :people, :companies), author, 'Cannot open report ' || i % 4000 || ' since the last update',
  CASE WHEN closed < :'today' THEN 'closed' WHEN i % 3 = 0 THEN 'waiting' ELSE 'open' END, i % 5, created,
  CASE WHEN closed < :'today' THEN closed END, CASE WHEN closed < :'today' THEN closed ELSE created END
FROM (
  SELECT i, pg_temp.earlier(i, :tickets, :people) AS author, pg_temp.created(i, :tickets) AS created,
    pg_temp.created(i, :tickets) + (1 + (hashint8(i) & 127)) * interval '1 hour' AS closed
  FROM (SELECT generate_series(1, :tickets) AS i) numbers OFFSET 0) t;

CREATE TABLE replies (id bigserial, ticket_id bigint NOT NULL, is_internal boolean NOT NULL, body text NOT NULL);
INSERT INTO replies (ticket_id, is_internal, body)
SELECT id, n = 3, 'Please try step ' || (id + n) % 50 || ' of the guide.'
FROM (SELECT id, generate_series(1, reply_count) AS n FROM tickets) t;

CREATE TABLE ratings (id uuid NOT NULL DEFAULT gen_random_uuid(), ticket_id bigint NOT NULL,
  stars smallint NOT NULL CHECK (stars BETWEEN 1 AND 5), created_at timestamptz NOT NULL);
INSERT INTO ratings SELECT md5('rating' || id)::uuid, id, 1 + id % 7 % 5, closed_at FROM tickets
WHERE closed_at IS NOT NULL AND id % 9 < 5 ORDER BY closed_at;

CREATE TABLE visits (id bigserial, person_id bigint NOT NULL, request jsonb NOT NULL, created_at timestamptz NOT NULL)
  PARTITION BY RANGE (created_at);
SELECT format('CREATE TABLE %I PARTITION OF visits FOR VALUES FROM (%L) TO (%L)', to_char(q, '"visits_"YYYY_Q'), q,
  q + interval '3 months')
FROM generate_series(date_trunc('quarter', now() - interval '730 days'), now() + interval '1 year', '3 months') q \gexec
INSERT INTO visits (person_id, request, created_at)
SELECT pg_temp.earlier(i, :visits, :people),
  jsonb_build_object('page', '/articles/' || i % 9973, 'trace', md5(i::text), 'language', 'en', 'cached', i % 4 = 0),
  pg_temp.created(i, :visits)
FROM (SELECT generate_series(1, :visits) AS i) numbers;

ALTER TABLE companies ADD PRIMARY KEY (id), ADD UNIQUE (domain);
ALTER TABLE people ADD PRIMARY KEY (id), ADD UNIQUE (login);
ALTER TABLE tickets ADD PRIMARY KEY (id);
ALTER TABLE replies ADD PRIMARY KEY (id);
ALTER TABLE ratings ADD PRIMARY KEY (id), ADD UNIQUE (ticket_id);
ALTER TABLE visits ADD PRIMARY KEY (id, created_at);
CREATE INDEX ON people (company_id);
CREATE INDEX ON tickets (company_id, created_at);
CREATE INDEX ON tickets (author_id);
CREATE INDEX ON tickets (updated_at) WHERE status <> 'closed';
CREATE INDEX ON replies (ticket_id);
CREATE INDEX ON visits (person_id, created_at);
VACUUM ANALYZE;

ALTER TABLE people ADD FOREIGN KEY (company_id) REFERENCES companies;
ALTER TABLE tickets ADD FOREIGN KEY (company_id) REFERENCES companies, ADD FOREIGN KEY (author_id) REFERENCES people;
ALTER TABLE replies ADD FOREIGN KEY (ticket_id) REFERENCES tickets;
ALTER TABLE ratings ADD FOREIGN KEY (ticket_id) REFERENCES tickets;
ALTER TABLE visits ADD FOREIGN KEY (person_id) REFERENCES people;
