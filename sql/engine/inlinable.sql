-- The rewrite.Function for a rewrite.Call, if the body can stand in place of the call: the function is the only
-- candidate, is written in SQL, runs with the caller's role and settings, and has concrete types. Its parameters become
-- columns of an enclosing query, so that a column of the body takes precedence over them, as it does in a function.
WITH candidates AS (
  SELECT p.* FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace s ON s.oid = p.pronamespace
  WHERE p.proname = $2 AND p.pronargs - p.pronargdefaults <= $3::int AND (p.pronargs >= $3::int OR p.provariadic <> 0)
    AND CASE WHEN $1 = '' THEN s.nspname = ANY (pg_catalog.current_schemas(true)) ELSE s.nspname = $1 END
), parameters AS (
  SELECT a.n, coalesce(p.proargnames[a.n], '') AS name, a.type, coalesce(p.proargmodes[a.n], 'i') AS mode
  FROM candidates p, pg_catalog.unnest(coalesce(p.proallargtypes, p.proargtypes::oid[])) WITH ORDINALITY a (type, n)
), inputs AS (
  SELECT '$' || pg_catalog.row_number() OVER (ORDER BY n) AS number, * FROM parameters WHERE mode IN ('i', 'b')
), outputs AS (
  SELECT pg_catalog.row_number() OVER (ORDER BY n) AS n, nullif(name, '') AS name, type
  FROM parameters WHERE mode IN ('o', 'b', 't')
), columns (n, name, type, spelled, coll) AS (
  SELECT a.attnum, a.attname::text, a.atttypid, pg_catalog.format_type(a.atttypid, a.atttypmod), a.attcollation
  FROM candidates p JOIN pg_catalog.pg_type t ON t.oid = p.prorettype
    JOIN pg_catalog.pg_attribute a ON a.attrelid = t.typrelid AND a.attnum > 0 AND NOT a.attisdropped
  UNION ALL
  SELECT o.n, coalesce(o.name, 'column' || o.n), o.type, NULL, NULL FROM candidates p, outputs o
  WHERE p.prorettype = 'pg_catalog.record'::pg_catalog.regtype
  UNION ALL
  SELECT 1, coalesce((SELECT name FROM outputs), $4), t.oid, NULL, NULL
  FROM candidates p JOIN pg_catalog.pg_type t ON t.oid = p.prorettype WHERE t.typtype NOT IN ('c', 'p')
  UNION ALL
  SELECT n, name, pg_catalog.to_regtype(type), type, NULL
  FROM ROWS FROM (pg_catalog.unnest($7::text[]), pg_catalog.unnest($8::text[])) WITH ORDINALITY d (name, type, n)
)
SELECT pg_catalog.json_build_object('body', body,
  'query', pg_catalog.format('SELECT %s%s FROM (SELECT %s OFFSET 0) "$args" CROSS JOIN LATERAL (SELECT %s) %I '
      '%s JOIN LATERAL (SELECT) "$body" (%s) ON %s %s',
    (SELECT pg_catalog.string_agg(pg_catalog.format('"$body".c%s::%s %s AS %I', n,
        coalesce(spelled, pg_catalog.format_type(type, -1)),
        'COLLATE ' || nullif(coalesce(coll, t.typcollation), 0)::pg_catalog.regcollation, name), ', ' ORDER BY n)
      FROM columns JOIN pg_catalog.pg_type t ON t.oid = type),
    CASE WHEN $5::boolean THEN ', pg_catalog.row_number() OVER () AS ordinality' END,
    (SELECT pg_catalog.string_agg(pg_catalog.format('NULL::%s AS %I', pg_catalog.format_type(type, -1), number),
      ', ' ORDER BY n) FROM inputs),
    (SELECT pg_catalog.string_agg(pg_catalog.format('%I AS %I', number, name), ', ') FROM inputs WHERE name <> ''),
    p.proname, CASE WHEN NOT p.proretset THEN 'LEFT' END,
    (SELECT pg_catalog.string_agg('c' || n, ', ' ORDER BY n) FROM columns),
    coalesce((SELECT pg_catalog.string_agg(pg_catalog.format('pg_catalog.num_nulls(%I) = 0', number), ' AND ')
      FROM inputs WHERE p.proisstrict), 'true'),
    CASE WHEN NOT p.proretset THEN 'LIMIT 1' END),
  'schemas', (SELECT pg_catalog.json_object_agg(c.relname, s.nspname)
    FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace s ON s.oid = c.relnamespace
    WHERE pg_catalog.strpos(body || pg_catalog.lower(body), c.relname) > 0 AND pg_catalog.pg_table_is_visible(c.oid)))::text
FROM candidates p JOIN pg_catalog.pg_language l ON l.oid = p.prolang JOIN pg_catalog.pg_type r ON r.oid = p.prorettype,
  COALESCE(pg_catalog.regexp_replace(pg_catalog.regexp_replace(pg_catalog.pg_get_function_sqlbody(p.oid),
    '^BEGIN ATOMIC(.*)END$', '\1'), '^RETURN', 'SELECT'), p.prosrc) AS body
WHERE (SELECT pg_catalog.count(*) FROM candidates) = 1 AND l.lanname = 'sql' AND p.oid >= 16384 AND p.prokind = 'f'
  AND NOT p.prosecdef AND p.proconfig IS NULL AND p.provariadic = 0 AND p.pronargs = $3::int
  AND p.pronamespace::pg_catalog.regnamespace::text <> 'foreshadow' AND pg_catalog.has_function_privilege(p.oid, 'EXECUTE')
  AND pg_catalog.current_setting('standard_conforming_strings')::boolean
  AND NOT EXISTS (SELECT FROM parameters a JOIN pg_catalog.pg_type t ON t.oid = a.type WHERE t.typtype = 'p')
  AND pg_catalog.has_schema_privilege(p.pronamespace, 'USAGE')
  -- PostgreSQL reads such a literal again for each call, whereas an inlined body is cached.
  AND body !~* '[''$][^''$]*\m(now\s*[''$]|(today|tomorrow|yesterday)\M)'
  -- In name.field, a table of the calling query would take precedence over the parameter.
  AND NOT EXISTS (SELECT FROM inputs a JOIN pg_catalog.pg_type t ON t.oid = a.type WHERE a.name <> '' AND t.typcategory = 'C')
  -- The collation of one argument would also apply to the other arguments and to a scalar result.
  AND (r.typcollation <> 0)::int
    + (SELECT pg_catalog.count(*) FROM inputs a JOIN pg_catalog.pg_type t ON t.oid = a.type WHERE t.typcollation <> 0) < 2
  -- The body may return a row as one value. With one field, that could be mistaken for the field's value.
  AND CASE r.typtype WHEN 'c' THEN (SELECT pg_catalog.count(*) FROM columns) > 1
    WHEN 'p' THEN r.typname = 'record' WHEN 'd' THEN false ELSE true END
  -- The whole row of a subquery is not that of a function, except where the alias is the name of the only column.
  AND (NOT $6::boolean OR NOT $5::boolean AND ARRAY(SELECT name FROM columns) = ARRAY[$4])
