-- Any column of the table can be generated from the copy, and any SECURITY DEFINER function can return it.
NOT EXISTS (SELECT FROM pg_catalog.pg_roles reader
  WHERE NOT (has_schema_privilege(reader.oid, {source_schema}, 'USAGE')
      AND has_column_privilege(reader.oid, {source_table}, {source_column}, 'SELECT'))
    AND (has_any_column_privilege(reader.oid, {table}, 'SELECT')
      OR EXISTS (SELECT FROM pg_catalog.pg_proc f
        WHERE f.oid >= 16384 -- the index skips the built-in functions, none of which is SECURITY DEFINER
          AND f.prosecdef AND f.prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
          AND has_function_privilege(reader.oid, f.oid, 'EXECUTE'))))
