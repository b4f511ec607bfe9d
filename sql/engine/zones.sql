-- A checksum of a zone's offsets at every noon and midnight UTC from 1840 to 2058. An unknown zone name yields NULL,
-- because an error would abort the client's transaction.
SELECT pg_catalog.sum((i * i % 1000003)
  * extract(epoch FROM pg_catalog.timezone($1::text, t) - pg_catalog.timezone('UTC', t))::bigint)::text
  FROM (SELECT i::bigint, pg_catalog.to_timestamp(i * 43200::bigint - 4102444800) AS t
  FROM pg_catalog.generate_series(1, 160000) i) x
  WHERE (SELECT EXISTS (SELECT FROM pg_catalog.pg_timezone_names
  WHERE pg_catalog.lower(name) = pg_catalog.lower($1::text)))
