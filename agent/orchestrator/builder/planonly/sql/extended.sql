INSERT INTO pg_statistic_ext_data (stxoid, stxdinherit, stxdndistinct, stxddependencies)
SELECT x.oid, coalesce(r.inherited, false), decode(r."distinct", 'hex')::pg_ndistinct,
       decode(r.dependencies, 'hex')::pg_dependencies
  FROM json_to_recordset($1) r(schema name, name name, inherited bool, "distinct" text, dependencies text)
  JOIN pg_namespace n ON n.nspname = r.schema
  JOIN pg_statistic_ext x ON x.stxnamespace = n.oid AND x.stxname = r.name
