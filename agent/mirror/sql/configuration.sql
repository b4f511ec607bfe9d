-- The extension configuration tables to copy: those that are small and fully readable by the agent.
SELECT c.oid::text, c.oid::regclass::text, (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum)
  FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '')
FROM pg_class c
WHERE c.oid IN (SELECT unnest(extconfig) FROM pg_extension) AND c.relkind = 'r' AND c.relnatts > 0
  AND NOT c.relrowsecurity AND has_table_privilege(c.oid, 'SELECT') AND has_schema_privilege(c.relnamespace, 'USAGE')
  AND c.relpages::int8 * current_setting('block_size')::int8 <= $1
ORDER BY c.oid
