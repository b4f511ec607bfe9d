-- Sets each sequence in the JSON object $1 to $2 increments after its value there, unless it is among the sequences $3.
SELECT setval(s.oid::regclass, greatest(q.seqmin, least(q.seqmax, last::numeric + sign(q.seqincrement) * $2::numeric))::bigint)
FROM pg_class s JOIN pg_sequence q ON q.seqrelid = s.oid JOIN pg_namespace n ON n.oid = s.relnamespace,
  LATERAL (SELECT $1::jsonb ->> (n.nspname || '.' || s.relname)) counter(last)
WHERE last IS NOT NULL AND s.oid::regclass::text NOT IN (SELECT unnest($3::text[]))
