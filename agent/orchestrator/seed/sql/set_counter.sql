-- Sets the sequence $1 to $3 increments after the value $2, unless it is among the sequences $4.
SELECT setval(s.oid::regclass, greatest(q.seqmin, least(q.seqmax, $2::numeric + sign(q.seqincrement) * $3::numeric))::bigint)
FROM pg_class s JOIN pg_sequence q ON q.seqrelid = s.oid JOIN pg_namespace n ON n.oid = s.relnamespace
WHERE n.nspname || '.' || s.relname = $1 AND s.oid::regclass::text <> ALL (coalesce($4::text[], '{}'))
