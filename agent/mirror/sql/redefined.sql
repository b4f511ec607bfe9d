-- Stored generated columns whose values may have been computed by an earlier version of a function or text search
-- configuration, as "OID.attnum". A parent's column includes its descendants'. PostgreSQL records no dependencies for a
-- function body given as a string, so every name in such a body counts as one. Extension functions are trusted to be
-- immutable across updates.
WITH RECURSIVE used (definition, classid, objid) AS (
  SELECT d.oid, root.*
  FROM pg_attrdef d JOIN pg_attribute a ON a.attrelid = d.adrelid AND a.attnum = d.adnum AND a.attgenerated = 's',
  LATERAL (
    SELECT refclassid, refobjid FROM pg_depend WHERE classid = 'pg_attrdef'::regclass AND objid = d.oid
    UNION SELECT refclassid, refobjid FROM pg_depend -- before version 15
    WHERE classid = 'pg_class'::regclass AND objid = d.adrelid AND objsubid = d.adnum
  ) root (classid, objid) WHERE root.classid <> 'pg_class'::regclass
  UNION
  SELECT u.definition, next.* FROM used u, LATERAL (
    SELECT refclassid, refobjid FROM pg_depend
    WHERE classid = u.classid AND objid = u.objid AND classid <> 'pg_class'::regclass AND deptype = 'n'
    UNION SELECT named.tableoid, named.oid
    FROM pg_proc p, regexp_split_to_table(p.prosrc, '\W+') word, LATERAL (
      SELECT tableoid, oid FROM pg_proc WHERE proname IN (word::name, lower(word)::name) AND oid >= 16384
      UNION SELECT tableoid, oid FROM pg_ts_config WHERE cfgname IN (word::name, lower(word)::name)
      UNION SELECT tableoid, oid FROM pg_ts_dict WHERE dictname IN (word::name, lower(word)::name)) named
    WHERE u.classid = 'pg_proc'::regclass AND p.oid = u.objid
  ) next WHERE NOT EXISTS (SELECT FROM pg_depend WHERE classid = u.classid AND objid = u.objid AND deptype = 'e')
), redefined (relation, name) AS (
  SELECT d.adrelid, a.attname
  FROM used u JOIN pg_attrdef d ON d.oid = u.definition JOIN pg_attribute a ON a.attrelid = d.adrelid AND a.attnum = d.adnum,
  LATERAL (
    -- CREATE OR REPLACE FUNCTION writes the function's dependencies again. GRANT and a change of its owner do not.
    SELECT xmin, cmin FROM pg_depend WHERE classid = 'pg_proc'::regclass AND classid = u.classid AND objid = u.objid
      AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = u.classid AND objid = u.objid AND deptype = 'e')
    UNION ALL SELECT xmin, cmin FROM pg_ts_dict WHERE tableoid = u.classid AND oid = u.objid
    -- Each change of a mapping, including DROP MAPPING, rewrites the configuration's dependencies.
    UNION ALL SELECT xmin, cmin FROM pg_depend WHERE classid = 'pg_ts_config'::regclass AND classid = u.classid
      AND objid = u.objid
  ) changed
  -- Ages are compared as unsigned numbers, which is correct for four billion transactions.
  WHERE changed.xmin::text::int8 >= 3 AND (age(changed.xmin)::int8 & 4294967295, d.cmin::text::int8)
    < (age(d.xmin)::int8 & 4294967295, changed.cmin::text::int8)
  UNION SELECT i.inhparent, r.name FROM redefined r JOIN pg_inherits i ON i.inhrelid = r.relation
)
SELECT coalesce(string_agg(a.attrelid || '.' || a.attnum, ' '), '')
FROM redefined r JOIN pg_attribute a ON a.attrelid = r.relation AND a.attname = r.name
