-- Returns the label of a new partition $3, and the statements that model it on the partition $2 and attach it to the table
-- $1 with the bounds $4. Only the owner may name the partition directly.
SELECT array_to_string(parse_ident($3::text), '.'), concat(
  format('CREATE TABLE %s (LIKE %s INCLUDING ALL EXCLUDING IDENTITY)', $3::text, oid::regclass),
  ' WITH (' || array_to_string(reloptions, ', ') || ')',
  format('; ALTER TABLE %s OWNER TO %s', $3::text, relowner::regrole),
  CASE WHEN relrowsecurity THEN ', ENABLE ROW LEVEL SECURITY' END,
  format('; ALTER TABLE %s ATTACH PARTITION %s FOR VALUES %s', $1::text, $3::text, $4::text))
FROM pg_class WHERE oid = $2::text::regclass
