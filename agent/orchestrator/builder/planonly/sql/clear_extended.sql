DELETE FROM pg_statistic_ext_data
 USING json_to_recordset($1) r(schema name, name name)
  JOIN pg_namespace n ON n.nspname = r.schema
  JOIN pg_statistic_ext x ON x.stxnamespace = n.oid AND x.stxname = r.name
 WHERE stxoid = x.oid
