-- Returns the statements that add a partition $3 with the bounds $4 to the table $1, modeled on its partition $2: without
-- and with indexes. Both are NULL if the schema has changed meanwhile. Only the owner may name the partition directly.
SELECT max(format(statements, ' EXCLUDING INDEXES')), max(format(statements, ''))
FROM pg_class c, LATERAL (
  SELECT replace(format('CREATE TABLE %s (LIKE %s INCLUDING ALL EXCLUDING IDENTITY', $3::text, c.oid::regclass), '%', '%%')
    || '%s)' || replace(concat(' WITH (' || array_to_string(c.reloptions, ', ') || ')',
      format('; ALTER TABLE %s OWNER TO %s', $3::text, c.relowner::regrole),
      CASE WHEN c.relrowsecurity THEN format(', ENABLE ROW LEVEL SECURITY') END,
      format('; ALTER TABLE %s ATTACH PARTITION %s FOR VALUES %s', $1::text, $3::text, $4::text)), '%', '%%')) s(statements)
WHERE c.oid = to_regclass($2::text) AND to_regclass($1::text) IS NOT NULL AND to_regclass($3::text) IS NULL
