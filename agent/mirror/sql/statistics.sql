-- Extended statistics as dump entries. pg_dump omits them when it dumps only some tables.
SELECT coalesce(string_agg(concat(
    format(E'--\n-- Name: %s; Type: STATISTICS; Schema: -; Owner: -\n--\n\n%s;\nALTER STATISTICS %s OWNER TO %I;\n',
      translate(name, E'\n\r', '  '), pg_get_statisticsobjdef(s.oid), name, o.rolname),
    'ALTER STATISTICS ' || name || ' SET STATISTICS ' || nullif(to_jsonb(s) ->> 'stxstattarget', '-1') || E';\n',
    'COMMENT ON STATISTICS ' || name || ' IS ' || quote_literal(obj_description(s.oid, 'pg_statistic_ext')) || E';\n'
  ), '' ORDER BY s.oid), '')
FROM pg_statistic_ext s JOIN pg_namespace n ON n.oid = s.stxnamespace JOIN pg_roles o ON o.oid = s.stxowner,
  LATERAL format('%I.%I', n.nspname, s.stxname) name
WHERE has_table_privilege(s.stxrelid, 'SELECT')
