-- Returns every table and composite type, with the constraints that masking must preserve, as a JSON object. Domains
-- are resolved to their base types, and their constraints count as the column's.
WITH RECURSIVE base AS (
  SELECT a.attrelid, a.attnum, a.attname, a.atttypid AS typid, a.atttypmod AS typmod, a.attnotnull AS notnull
  FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
  WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind IN ('r', 'p', 'c')
  UNION ALL
  SELECT b.attrelid, b.attnum, b.attname, t.typbasetype, t.typtypmod, b.notnull OR t.typnotnull
  FROM base b JOIN pg_catalog.pg_type t ON t.oid = b.typid WHERE t.typtype = 'd'
), types AS (
  SELECT t.oid, t.typtype, CASE
    WHEN t.typtype = 'e' THEN 'enum'
    WHEN e.typtype = 'e' THEN '_enum'
    WHEN e.typtype = 'c' THEN '_' || n.nspname || '.' || e.typname
    WHEN n.nspname = 'pg_catalog' OR t.typname IN ('citext', '_citext', 'hstore', 'ltree', '_ltree')
      THEN t.typname::text
    ELSE n.nspname || '.' || t.typname END AS name
  FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
  LEFT JOIN pg_catalog.pg_type e ON e.oid = t.typelem AND t.typcategory = 'A'
), domains AS (
  SELECT b.attrelid, b.attnum, json_agg(n.nspname || '.' || t.typname) AS list
  FROM base b JOIN pg_catalog.pg_type t ON t.oid = b.typid AND t.typtype = 'd'
  JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace GROUP BY b.attrelid, b.attnum
), columns AS (
  SELECT b.attrelid, json_agg(json_build_object(
    'Name', b.attname, 'Number', b.attnum, 'Type', t.name,
    'NotNull', b.notnull, 'Generated', a.attgenerated <> '',
    'Expression', (SELECT pg_get_expr(d.adbin, d.adrelid) FROM pg_catalog.pg_attrdef d
                   WHERE a.attgenerated <> '' AND d.adrelid = b.attrelid AND d.adnum = b.attnum),
    'Default', (SELECT pg_get_expr(d.adbin, d.adrelid) FROM pg_catalog.pg_attrdef d
                WHERE a.attgenerated = '' AND d.adrelid = b.attrelid AND d.adnum = b.attnum),
    'Domains', d.list,
    'Limit', CASE WHEN t.name IN ('varchar', 'bpchar', '_varchar', '_bpchar') AND b.typmod > 4 THEN b.typmod - 4
      WHEN t.name IN ('char', '_char') THEN 1 WHEN t.name IN ('name', '_name') THEN 63
      WHEN t.name = 'numeric' AND b.typmod > 4 THEN ((b.typmod - 4) >> 16) - ((b.typmod - 4) & 2047) ELSE 0 END)
    ORDER BY b.attnum) AS list
  FROM base b JOIN types t ON t.oid = b.typid AND t.typtype <> 'd'
  JOIN pg_catalog.pg_attribute a ON a.attrelid = b.attrelid AND a.attnum = b.attnum
  LEFT JOIN domains d ON d.attrelid = b.attrelid AND d.attnum = b.attnum
  GROUP BY b.attrelid
), checks AS (
  SELECT relid, json_agg(json_build_object('Name', name, 'Valid', valid, 'Domain', domain, 'Expression', expression)
    ORDER BY name, domain) AS list
  FROM (
    SELECT conrelid AS relid, conname AS name, convalidated AS valid, '' AS domain,
      pg_get_expr(conbin, conrelid) AS expression
    FROM pg_catalog.pg_constraint WHERE conrelid <> 0 AND contype = 'c'
    UNION ALL
    SELECT b.attrelid, k.conname, k.convalidated, b.attname, pg_get_expr(k.conbin, 0)
    FROM base b JOIN pg_catalog.pg_constraint k ON k.contypid = b.typid AND k.contype = 'c') k
  GROUP BY relid
)
SELECT json_build_object(
  'OID', c.oid::bigint, 'Schema', n.nspname, 'Name', c.relname, 'Composite', c.relkind = 'c',
  'Columns', columns.list,
  'Parents', (
    SELECT json_agg(pn.nspname || '.' || p.relname ORDER BY i.inhseqno)
    FROM pg_catalog.pg_inherits i JOIN pg_catalog.pg_class p ON p.oid = i.inhparent
    JOIN pg_catalog.pg_namespace pn ON pn.oid = p.relnamespace WHERE i.inhrelid = c.oid),
  'Bound', coalesce(pg_get_expr(c.relpartbound, c.oid), ''),
  'PartitionKey', coalesce(pg_get_partkeydef(c.oid), ''),
  'Keys', (
    SELECT json_agg(json_build_object(
      'Name', ic.relname, 'Primary', i.indisprimary, 'Exclusion', i.indisexclusion,
      'NullsEqual', coalesce((to_jsonb(i) ->> 'indnullsnotdistinct')::boolean, false),
      'Predicate', coalesce(pg_get_expr(i.indpred, i.indrelid), ''),
      'Terms', (SELECT json_agg(pg_get_indexdef(i.indexrelid, k, false) ORDER BY k)
                FROM generate_series(1, i.indnkeyatts) k),
      'Operators', (SELECT json_agg(o.oprname ORDER BY u.k) FROM pg_catalog.pg_constraint x,
                    unnest(x.conexclop) WITH ORDINALITY u(op, k) JOIN pg_catalog.pg_operator o ON o.oid = u.op
                    WHERE x.conindid = i.indexrelid AND x.contype IN ('x', 'p', 'u')
                      AND x.conrelid = c.oid)) ORDER BY ic.relname)
    FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class ic ON ic.oid = i.indexrelid
    WHERE i.indrelid = c.oid AND (i.indisunique OR i.indisexclusion)),
  'References', (
    SELECT json_agg(json_build_object(
      'Name', k.conname, 'Relation', fn.nspname || '.' || f.relname, 'Full', k.confmatchtype = 'f',
      'Columns', (SELECT json_agg(a.attname ORDER BY u.n) FROM unnest(k.conkey) WITH ORDINALITY u(num, n)
                  JOIN pg_catalog.pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.num),
      'To', (SELECT json_agg(a.attname ORDER BY u.n) FROM unnest(k.confkey) WITH ORDINALITY u(num, n)
             JOIN pg_catalog.pg_attribute a ON a.attrelid = k.confrelid AND a.attnum = u.num)) ORDER BY k.conname)
    FROM pg_catalog.pg_constraint k JOIN pg_catalog.pg_class f ON f.oid = k.confrelid
    JOIN pg_catalog.pg_namespace fn ON fn.oid = f.relnamespace
    WHERE k.conrelid = c.oid AND k.contype = 'f' AND k.conparentid = 0),
  'Checks', checks.list)::text
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN columns ON columns.attrelid = c.oid LEFT JOIN checks ON checks.relid = c.oid
WHERE c.relkind IN ('r', 'p', 'c') AND n.nspname NOT IN ('pg_catalog', 'information_schema') AND n.nspname NOT LIKE 'pg\_%'
ORDER BY n.nspname, c.relname
