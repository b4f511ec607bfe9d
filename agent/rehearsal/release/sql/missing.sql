-- Returns the positions of the qualified relations in $1 that do not exist, or that lack the column at the same position in $2.
-- An empty name stands for no column. The query takes no lock on these relations, and needs no privilege on their schemas.
SELECT n - 1
  FROM unnest($1::text[], $2::text[]) WITH ORDINALITY used(relation, attribute, n)
 CROSS JOIN LATERAL parse_ident(relation) names
  LEFT JOIN LATERAL (SELECT c.oid FROM pg_class c JOIN pg_namespace s ON s.oid = relnamespace
                      WHERE relname = names[2]::name AND nspname = names[1]::name) found ON true
 WHERE found.oid IS NULL
    OR attribute <> '' AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = found.oid AND attname = attribute::name)
