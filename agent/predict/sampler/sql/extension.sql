-- Returns the schema of pg_stat_statements, and whether it has the columns of versions 1.8 and 1.9.
SELECT quote_ident(n.nspname), string_to_array(extversion, '.')::int[] >= '{1,8}',
       string_to_array(extversion, '.')::int[] >= '{1,9}'
  FROM pg_extension e JOIN pg_namespace n ON n.oid = e.extnamespace WHERE e.extname = 'pg_stat_statements'
