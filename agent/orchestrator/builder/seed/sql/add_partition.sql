-- Returns the label of a new partition $3, the statements that model it on the partition $2 and attach it to the table $1
-- with the bounds $4, and the statement that sets its owner. The model's own checks of its range are left out.
SELECT array_to_string(parse_ident($3::text), '.'),
  concat(format('CREATE TABLE %s (LIKE %s INCLUDING ALL EXCLUDING IDENTITY)', $3::text, c.oid::regclass),
    ' WITH (' || array_to_string(reloptions, ', ') || ')',
    (SELECT string_agg(format('; ALTER TABLE %s DROP CONSTRAINT IF EXISTS %I', $3::text, conname), '')
     FROM pg_constraint JOIN pg_attribute own ON own.attrelid = conrelid AND own.attnum = ANY (conkey)
       JOIN pg_partitioned_table ON partrelid = $1::text::regclass
       JOIN pg_attribute key ON (key.attrelid, key.attnum, key.attname) = (partrelid, partattrs[0], own.attname)
     WHERE conrelid = c.oid AND contype = 'c' AND coninhcount = 0),
    format('; ALTER TABLE %s ATTACH PARTITION %s FOR VALUES %s', $1::text, $3::text, $4::text)),
  concat(format('ALTER TABLE %s OWNER TO %s', $3::text, relowner::regrole),
    CASE WHEN relrowsecurity THEN ', ENABLE ROW LEVEL SECURITY' END,
    CASE WHEN relforcerowsecurity THEN ', FORCE ROW LEVEL SECURITY' END)
FROM pg_class c WHERE c.oid = $2::text::regclass
