-- Functions by negated OID, each with its SQL signature and its name in pg_dump's headers.
SELECT -p.oid::pg_catalog.int8 AS part, pg_catalog.format('%I.%I(%s)', nspname, proname, args) AS signature,
  CASE prokind WHEN 'p' THEN 'PROCEDURE' WHEN 'a' THEN 'AGGREGATE' ELSE 'FUNCTION' END AS kind,
  proname || '(' || args || ')' AS name, nspname AS schema
FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = pronamespace,
  LATERAL (SELECT coalesce(pg_catalog.string_agg(pg_catalog.format_type(t, NULL), ', ' ORDER BY i), '') AS args
    FROM pg_catalog.unnest(proargtypes) WITH ORDINALITY u(t, i)) a
WHERE p.oid >= 16384 AND nspname NOT IN ('pg_catalog', 'information_schema', 'foreshadow')
