, affected (rel, col) AS ( -- the widened columns, also in partitions, and the columns of the views on them
  SELECT attrelid, attnum FROM widened w,
    LATERAL (SELECT w.root UNION SELECT relid FROM pg_partition_tree(w.root)) m (oid), pg_attribute
  WHERE (attrelid, attname) = (m.oid, w.name)
  UNION
  SELECT attrelid, attnum FROM affected
  JOIN pg_depend ON (refclassid, refobjid, refobjsubid) = ('pg_class'::regclass, rel, col)
  JOIN pg_rewrite r ON (classid, objid) = (r.tableoid, r.oid) AND ev_type = '1'
  JOIN pg_attribute ON attrelid = ev_class AND attnum > 0
), relations AS (SELECT * FROM pg_class WHERE oid IN (SELECT rel FROM affected)
), words AS MATERIALIZED ( -- pg_depend does not cover the bodies of functions
  SELECT DISTINCT oid AS routine, regexp_split_to_table(lower(prosrc), '[^[:alnum:]_]+') AS word FROM pg_proc p
  WHERE oid >= 16384 AND proname !~ '^wide_[0-9a-f]{16}$' AND pronamespace::regnamespace::text !~ '^(pg_|foreshadow$)'
    AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid, deptype) = (p.tableoid, p.oid, 'e'))
), calls AS (SELECT routine, p.oid AS callee FROM words JOIN pg_proc p ON lower(proname) = word
), routines (routine, rel) AS (
  SELECT tgfoid, tgrelid FROM pg_trigger JOIN relations c ON c.oid = tgrelid
  WHERE NOT tgisinternal AND tgname <> 'zzz_wide'
  UNION SELECT routine, oid FROM words JOIN relations ON word = substring(lower(relname), '[[:alnum:]_]+')
  UNION SELECT objid, oid FROM relations
    JOIN pg_depend ON (classid, refclassid, refobjid) = ('pg_proc'::regclass, 'pg_type'::regclass, reltype)
  UNION SELECT callee, rel FROM routines JOIN calls USING (routine) JOIN pg_proc p ON p.oid = callee
    WHERE callee >= 16384 AND proargtypes::regtype[] && '{record,anyelement}'
), objects (class, id, part) AS (
  SELECT 'pg_class'::regclass, rel, col::int FROM affected
  UNION SELECT classid, objid, objsubid FROM affected JOIN relations c ON c.oid = rel JOIN pg_depend
    ON (refclassid, refobjid, refobjsubid) IN (('pg_class'::regclass, rel, col), ('pg_type'::regclass, reltype, 0))
  UNION SELECT tableoid, oid, 0 FROM pg_trigger WHERE (tgfoid, tgrelid) IN (TABLE routines)
  UNION SELECT 'pg_class'::regclass, inhrelid, 0 FROM pg_inherits JOIN affected ON rel = inhparent
  UNION SELECT 'pg_proc'::regclass, routine, 0 FROM routines
  UNION SELECT 'pg_proc'::regclass, callee, 0 FROM routines JOIN calls USING (routine) WHERE callee >= 16384
), state AS ( -- A restore moves parentheses and casts. A newer server has fewer qualifiers in views, and more objects.
  SELECT o.type || ' ' || o.identity AS object, hashtext(regexp_replace(concat(o.identity, CASE class::text
    WHEN 'pg_constraint' THEN pg_get_constraintdef(id)
    WHEN 'pg_rewrite' THEN regexp_replace(pg_get_ruledef(id), '(\w+|"[^"]+")[.]', '', 'g')
    WHEN 'pg_statistic_ext' THEN pg_get_statisticsobjdef(id)
    WHEN 'pg_attrdef' THEN (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE oid = id)
    WHEN 'pg_proc' THEN (SELECT concat(prosrc, pg_get_function_result(id)) FROM pg_proc WHERE oid = id)
    WHEN 'pg_trigger' THEN (SELECT concat(pg_get_triggerdef(id), tgenabled) FROM pg_trigger WHERE oid = id)
    WHEN 'pg_policy' THEN (SELECT concat(polroles::regrole[], polcmd, polpermissive, pg_get_expr(polqual, polrelid),
      pg_get_expr(polwithcheck, polrelid)) FROM pg_policy WHERE oid = id)
    WHEN 'pg_class' THEN coalesce(pg_get_indexdef(id), (
      SELECT concat(format_type(atttypid, atttypmod), attnotnull, attidentity, CASE relkind WHEN 'v' THEN reloptions END, ARRAY(
        SELECT concat(grantee::regrole, privilege_type)
        FROM aclexplode(attacl || CASE WHEN relkind IN ('v', 'm') THEN nullif(relacl, '{}') END)
        WHERE grantee <> relowner AND privilege_type <> 'MAINTAIN' ORDER BY 1))
      FROM pg_attribute JOIN relations c ON c.oid = attrelid WHERE (attrelid, attnum) = (id, part))) END),
    '[()]|::text([[][]])?', '', 'g')) AS hash
  FROM objects, pg_identify_object(class, id, part) o
  WHERE o.identity !~ '^wide_filled on ' AND o.type <> 'type'
    AND NOT EXISTS (SELECT FROM pg_constraint WHERE (tableoid, oid, contype) = (class, id, 'n'))
    AND NOT EXISTS (SELECT FROM pg_index WHERE class = 'pg_class'::regclass AND indexrelid = id AND NOT indisvalid)
)
