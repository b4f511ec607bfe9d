-- Returns the PostgreSQL Anonymizer labels on columns as JSON objects. Each masking policy is a separate
-- provider. The policy anon, which always exists, takes precedence, followed by any that masks the column. Labels that
-- only mark an indirect identifier are ignored.
SELECT DISTINCT ON (objoid, objsubid) json_build_object('Table', objoid::bigint, 'Number', objsubid, 'Text', label)::text
FROM pg_catalog.pg_seclabel
WHERE classoid = 'pg_catalog.pg_class'::regclass AND objsubid > 0
  AND (provider = 'anon' AND label !~* '^\s*(QUASI|INDIRECT)\s+IDENTIFIER\s*$'
    OR label ~* '^\s*(NOT\s+MASKED\s*$|MASKED\s+WITH\s)')
ORDER BY objoid, objsubid, provider <> 'anon', label ~* '^\s*NOT', provider
