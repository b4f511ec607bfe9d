-- Returns the PostgreSQL Anonymizer labels on table columns as JSON objects. Each masking policy is a separate
-- provider. The policy anon, which always exists, takes precedence, followed by any that masks the column. Labels that
-- only mark an indirect identifier are ignored.
SELECT json_build_object('Schema', n.nspname, 'Table', c.relname, 'Column', a.attname, 'Text', s.label)::text
FROM (
  SELECT DISTINCT ON (objoid, objsubid) objoid, objsubid, label FROM pg_catalog.pg_seclabel
  WHERE classoid = 'pg_catalog.pg_class'::regclass AND objsubid > 0
    AND (provider = 'anon' AND label !~* '^\s*(QUASI|INDIRECT)\s+IDENTIFIER\s*$'
      OR label ~* '^\s*(NOT\s+MASKED\s*$|MASKED\s+WITH\s)')
  ORDER BY objoid, objsubid, provider <> 'anon', label ~* '^\s*NOT', provider
) s
JOIN pg_catalog.pg_class c ON c.oid = s.objoid
JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = s.objsubid AND NOT a.attisdropped
WHERE c.relkind IN ('r', 'p')
ORDER BY n.nspname, c.relname, a.attnum
