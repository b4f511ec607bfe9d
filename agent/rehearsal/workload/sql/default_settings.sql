-- Returns the columns whose defaults may read a custom setting that this session lacks, directly or in a function.
SELECT DISTINCT lower(setting[1]), adrelid::regclass::text, quote_ident(attname), expression
  FROM pg_attrdef d
  JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum AND attgenerated = ''
 CROSS JOIN LATERAL pg_get_expr(adbin, adrelid) expression
  LEFT JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = d.oid AND refclassid = 'pg_proc'::regclass
 CROSS JOIN LATERAL regexp_matches(concat(expression, pg_get_functiondef(refobjid)),
                                   'current_setting\s*\(\s*''(\w+(?:\.\w+)+)', 'gi') setting
 WHERE coalesce(current_setting(setting[1], true), '') = ''
 ORDER BY 1, 2, 3
