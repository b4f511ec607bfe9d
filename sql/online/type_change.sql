, columns AS (
  SELECT a.*, t.typtype = 'd' AS domain,
    format('new_%s_%s', left(regexp_replace(lower(attname), '[^a-z0-9_]', '', 'g'), 40), left(md5(attname), 4)) AS new
  FROM widened JOIN pg_attribute a ON (attrelid, attname) = (root, name) JOIN pg_type t ON t.oid = a.atttypid
), members AS ( -- their tables, with all partitions
  SELECT r.root, c.* FROM (SELECT DISTINCT attrelid FROM columns) r (root),
    LATERAL (SELECT r.root UNION SELECT relid FROM pg_partition_tree(r.root)) m (oid) JOIN pg_class c ON c.oid = m.oid
), sizes AS ( -- The smallest tables are rewritten. The others, and those of an unfinished change, get new columns.
  SELECT root, bytes >= $2::float8 OR sum(bytes) OVER (ORDER BY bytes, root) > 4 * $2::float8
    OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = root AND tgname = 'zzz_wide') AS online
  FROM (SELECT root, sum(pg_total_relation_size(oid)) AS bytes FROM members GROUP BY root) s
), parts AS (
  SELECT m.root, s.online, a.attrelid, a.attnum FROM members m JOIN sizes s USING (root)
  JOIN columns c ON c.attrelid = m.root JOIN pg_attribute a ON a.attrelid = m.oid AND a.attname = c.attname
), uses AS (
  SELECT DISTINCT d.classid::regclass::text AS class, d.objid, d.objsubid, p.*
  FROM parts p JOIN pg_depend d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = p.attrelid
    AND d.refobjsubid = p.attnum
), view_levels (oid, level) AS (
  SELECT r.ev_class, 1 FROM uses u JOIN pg_rewrite r ON u.class = 'pg_rewrite' AND r.oid = u.objid AND r.ev_type = '1'
  UNION
  SELECT r.ev_class, v.level + 1 FROM view_levels v
  JOIN pg_depend d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = v.oid AND d.classid = 'pg_rewrite'::regclass
  JOIN pg_rewrite r ON r.oid = d.objid AND r.ev_type = '1' AND r.ev_class <> v.oid WHERE v.level < 50
), views AS (
  SELECT c.*, v.level, CASE c.relkind WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'VIEW' END AS word
  FROM (SELECT oid, max(level) AS level FROM view_levels GROUP BY oid) v JOIN pg_class c USING (oid)
), sequences AS (
  SELECT q.*, attrelid, attnum, online AND attidentity <> '' AS replaced
  FROM uses JOIN pg_sequence q ON class = 'pg_class' AND seqrelid = objid JOIN columns USING (attrelid, attnum)
), replaced_columns AS (
  SELECT a.* FROM parts JOIN pg_attribute a USING (attrelid, attnum) WHERE online
  UNION ALL SELECT a.* FROM views JOIN pg_attribute a ON attrelid = oid
), replaced_relations AS (
  SELECT * FROM pg_class WHERE oid IN (SELECT oid FROM views UNION SELECT seqrelid FROM sequences WHERE replaced)
), constraints AS (
  SELECT k.*, regexp_replace(pg_get_constraintdef(k.oid), ' NOT VALID$', '') AS definition
  FROM pg_constraint k WHERE k.oid IN (SELECT objid FROM uses WHERE class = 'pg_constraint' AND online)
    OR k.contype = 'f' AND k.oid IN (SELECT objid FROM uses WHERE class = 'pg_constraint')
      -- Otherwise ALTER TYPE would validate the foreign key while it blocks the referencing table, which may be large.
      AND (EXISTS (SELECT FROM sizes WHERE online) OR k.conrelid NOT IN (SELECT oid FROM members))
), readded AS (
  SELECT conname, format('ALTER TABLE %s DROP CONSTRAINT %I;', conrelid::regclass, conname) AS drop,
    -- Before PostgreSQL 18, a foreign key of a partitioned table can be NOT VALID only on the partitions.
    array_agg(format('ALTER TABLE %s ADD CONSTRAINT %I %s NOT VALID;', t.oid::regclass, conname, definition)) AS add,
    array_agg(format('ALTER TABLE %s VALIDATE CONSTRAINT %I;', t.oid::regclass, conname))
      FILTER (WHERE convalidated) AS validate,
    CASE WHEN bool_or(t.oid <> conrelid) THEN format(
      'ALTER TABLE %s ADD CONSTRAINT %I %s; COMMENT ON CONSTRAINT %2$I ON %1$s IS %4$L;',
      conrelid::regclass, conname, definition, obj_description(k.oid, 'pg_constraint')) END AS attach,
    ARRAY[conrelid, confrelid] || array_agg(t.oid) AS locks, k.oid
  FROM constraints k, LATERAL (SELECT coalesce(relid::oid, conrelid) AS oid FROM (SELECT) one
    LEFT JOIN pg_partition_tree(conrelid) ON isleaf AND contype = 'f' AND convalidated) t
  WHERE contype IN ('f', 'c') AND conparentid = 0 AND coninhcount = 0
  GROUP BY k.oid, conrelid, confrelid, conname, definition
), dependents (position, name, drop, "create", details) AS ( -- dropped before the change, and created again after it
  SELECT 0, conname, drop, add,
    jsonb_build_object('IsConstraint', true, 'Validate', validate, 'Attach', attach, 'Locks', locks::regclass[])
  FROM readded
  UNION ALL
  SELECT 1, stxname, format('DROP STATISTICS %s.%I;', stxnamespace::regnamespace, stxname),
    ARRAY[pg_get_statisticsobjdef(oid) || ';'] || ARRAY(
      SELECT format('ALTER STATISTICS %s.%I %s;', stxnamespace::regnamespace, stxname, action)
      FROM unnest(ARRAY['SET STATISTICS ' || nullif(stxstattarget, -1),
        'OWNER TO ' || nullif(stxowner::regrole::text, 'foreshadow_scratch')]) action -- the owner in EXPLAIN RISK's copy
      WHERE action IS NOT NULL), NULL
  FROM pg_statistic_ext WHERE oid IN (SELECT objid FROM uses WHERE class = 'pg_statistic_ext' AND online)
  UNION ALL
  SELECT 100, tgname, format('DROP TRIGGER %I ON %s;', tgname, tgrelid::regclass), ARRAY[pg_get_triggerdef(oid) || ';'] ||
    CASE WHEN tgenabled <> 'O' THEN ARRAY[format('ALTER TABLE %s %s TRIGGER %I;', tgrelid::regclass,
      CASE tgenabled WHEN 'D' THEN 'DISABLE' WHEN 'A' THEN 'ENABLE ALWAYS' ELSE 'ENABLE REPLICA' END, tgname)] END, NULL
  FROM pg_trigger WHERE tgparentid = 0 AND oid IN (SELECT objid FROM uses WHERE class = 'pg_trigger')
    OR tgrelid IN (SELECT oid FROM views)
  UNION ALL
  SELECT 100, polname, format('DROP POLICY %I ON %s;', polname, polrelid::regclass),
    ARRAY[format('CREATE POLICY %I ON %s AS %s FOR %s TO %s%s%s;', polname, polrelid::regclass,
      CASE WHEN polpermissive THEN 'PERMISSIVE' ELSE 'RESTRICTIVE' END,
      CASE polcmd WHEN 'r' THEN 'SELECT' WHEN 'a' THEN 'INSERT' WHEN 'w' THEN 'UPDATE' WHEN 'd' THEN 'DELETE' ELSE 'ALL' END,
      (SELECT string_agg(CASE r WHEN 0 THEN 'PUBLIC' ELSE r::regrole::text END, ', ') FROM unnest(polroles) r),
      ' USING (' || pg_get_expr(polqual, polrelid) || ')', ' WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')')],
    NULL
  FROM pg_policy WHERE oid IN (SELECT objid FROM uses WHERE class = 'pg_policy')
  UNION ALL
  SELECT 1 + level, relname, format('DROP %s %s;', word, oid::regclass),
    ARRAY[format(E'CREATE %s %s%s AS\n%s%s;', word, oid::regclass, ' WITH (' || array_to_string(reloptions, ', ') || ')',
        rtrim(pg_get_viewdef(oid), ';'), CASE relkind WHEN 'm' THEN ' WITH NO DATA' END),
      format('ALTER %s %s OWNER TO %s;', word, oid::regclass, relowner::regrole)]
    || ARRAY(SELECT pg_get_indexdef(indexrelid) || ';' FROM pg_index WHERE indrelid = v.oid),
    CASE WHEN relkind = 'm' AND relispopulated THEN jsonb_build_object('Refreshed', oid::regclass) END
  FROM views v
), annotated (classoid, objoid, objsubid) AS ( -- what loses its comment and security labels
  SELECT class::regclass, objid, 0 FROM uses WHERE objid NOT IN (SELECT oid FROM readded WHERE attach IS NOT NULL)
    AND NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = objid AND NOT indisvalid)
  UNION SELECT 'pg_class', conindid, 0 FROM constraints WHERE contype <> 'f'
  UNION SELECT 'pg_class', attrelid, attnum FROM replaced_columns
  UNION SELECT 'pg_class', oid, 0 FROM views
  UNION SELECT classid, objid, 0 FROM views JOIN pg_depend ON (refclassid, refobjid) = ('pg_class'::regclass, oid)
), properties (position, statement) AS (
  SELECT 0, format('REVOKE ALL ON %s FROM %s;', r.oid::regclass, -- undoes default privileges
    CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
  FROM replaced_relations r, pg_default_acl, aclexplode(defaclacl) WHERE defaclobjtype IN ('r', 'S') AND grantee <> relowner
  UNION
  SELECT 1, format(CASE privilege_type -- production's server may be older than this one
      WHEN 'MAINTAIN' THEN 'IF current_setting(''server_version_num'')::int >= 170000 THEN EXECUTE %L; END IF;' ELSE '%s;' END,
    format('GRANT %s%s ON %s TO %s%s', privilege_type, ' (' || quote_ident(name) || ')', oid::regclass,
      CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END))
  FROM (SELECT oid, NULL::name, relacl, relowner FROM replaced_relations
    UNION ALL SELECT attrelid, attname, attacl, 0 FROM replaced_columns) o (oid, name, acl, owner), aclexplode(acl)
  WHERE grantee <> owner
  UNION
  SELECT 1, format('ALTER TABLE ONLY %s ALTER COLUMN %I SET %s;', attrelid::regclass, attname, property)
  FROM replaced_columns, unnest(ARRAY['STATISTICS ' || nullif(attstattarget, -1),
    (SELECT 'DEFAULT ' || pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE (adrelid, adnum) = (attrelid, attnum)),
    (SELECT '(' || string_agg(o, ', ') || ')' FROM unnest(attoptions) o WHERE o !~ '^pg_')]) property
  WHERE attnum > 0 AND property IS NOT NULL
  UNION
  SELECT 1, format('%s ON %s %s IS %L;', command,
    upper(coalesce(substring(o.type, 'column|constraint|statistics'), o.type)), o.identity, description)
  FROM annotated a, pg_identify_object(classoid, objoid, objsubid) o, LATERAL (
    SELECT 'COMMENT' AS command, description FROM pg_description
    WHERE (classoid, objoid, objsubid) = (a.classoid, a.objoid, a.objsubid)
    UNION SELECT format('SECURITY LABEL FOR %I', provider), label FROM pg_seclabel
    WHERE (classoid, objoid, objsubid) = (a.classoid, a.objoid, a.objsubid)) d
), locks AS (
  SELECT oid, max(level) AS level FROM (SELECT oid, level FROM views UNION SELECT seqrelid, -9 FROM sequences
    UNION SELECT oid, -relispartition::int FROM pg_class WHERE oid IN (SELECT oid FROM members
      UNION SELECT unnest(ARRAY[conrelid, confrelid]) FROM uses JOIN pg_constraint ON class = 'pg_constraint' AND oid = objid
      UNION SELECT polrelid FROM uses JOIN pg_policy ON class = 'pg_policy' AND oid = objid)) l GROUP BY oid
), indexes AS MATERIALIZED (
  SELECT i.indrelid, json_agg(json_build_object('Name', quote_ident(c.relname), 'Schema', c.relnamespace::regnamespace,
    'Index', 'wide_' || left(md5(d), 16),
    'Table', i.indrelid::regclass, 'Unique', i.indisunique, 'Partitioned', c.relkind = 'I',
    'Method', substr(d, strpos(d, i.indrelid::regclass || ' USING ') + length(i.indrelid::regclass::text) + 1),
    'Tablespace', (SELECT quote_ident(spcname) FROM pg_tablespace WHERE oid = c.reltablespace),
    'Constraint', CASE k.contype WHEN 'p' THEN 'PRIMARY KEY' WHEN 'u' THEN 'UNIQUE' END, 'Definition', k.definition,
    'Deferral', substring(k.definition FROM ' DEFERRABLE[A-Z ]*$'),
    'Parent', (SELECT inhparent::regclass FROM pg_inherits JOIN pg_index p ON p.indexrelid = inhparent
      WHERE inhrelid = c.oid AND p.indisvalid),
    'Clustered', i.indisclustered) ORDER BY c.relname) AS list, m.root, m.relkind
  FROM pg_index i JOIN members m ON m.oid = i.indrelid JOIN pg_class c ON c.oid = i.indexrelid
  LEFT JOIN constraints k ON k.conindid = c.oid AND k.contype IN ('p', 'u'), pg_get_indexdef(c.oid) d
  WHERE i.indisvalid
    AND (k.oid IS NOT NULL OR c.oid IN (SELECT objid FROM uses WHERE class = 'pg_class' AND online))
  GROUP BY i.indrelid, m.root, m.relkind
), obstacles (what) AS (
  SELECT pg_describe_object(class::regclass, objid, objsubid) FROM uses u WHERE NOT CASE class
    WHEN 'pg_class' THEN objsubid = 0
    WHEN 'pg_attrdef' THEN EXISTS (SELECT FROM pg_attrdef WHERE oid = objid AND adnum = u.attnum)
    WHEN 'pg_constraint' THEN NOT online OR NOT EXISTS (SELECT FROM pg_constraint WHERE oid = objid AND contype = 'x')
    WHEN 'pg_rewrite' THEN EXISTS (SELECT FROM pg_rewrite WHERE oid = objid AND ev_type = '1')
    ELSE class IN ('pg_statistic_ext', 'pg_trigger', 'pg_policy') END
  UNION
  SELECT pg_describe_object(classid, objid, objsubid) FROM views v JOIN pg_depend d
    ON (refclassid, refobjid) IN (('pg_class'::regclass, v.oid), ('pg_type'::regclass, v.reltype))
  WHERE deptype <> 'i' AND classid NOT IN ('pg_trigger'::regclass, 'pg_attrdef'::regclass)
    AND NOT EXISTS (SELECT FROM pg_index WHERE classid = 'pg_class'::regclass AND indexrelid = objid)
    AND NOT EXISTS (SELECT FROM pg_rewrite WHERE classid = 'pg_rewrite'::regclass AND oid = objid AND ev_type = '1')
  UNION
  SELECT 'the partition key of ' || attrelid::regclass FROM parts JOIN pg_depend
    ON classid = 'pg_class'::regclass AND (objid, objsubid) = (attrelid, attnum) AND deptype = 'i'
  UNION
  SELECT 'table inheritance of ' || oid::regclass FROM members JOIN pg_inherits ON oid IN (inhrelid, inhparent)
  WHERE relkind = 'r' AND NOT relispartition
  UNION
  SELECT format('the definition of %s.%I', attrelid::regclass, attname) FROM columns WHERE domain OR attgenerated <> ''
  UNION
  SELECT format('NOT NULL on %s.%I, which its partitioned table lacks', p.attrelid::regclass, attname)
  FROM replaced_columns p JOIN columns c USING (attname)
  WHERE c.attrelid = pg_partition_root(p.attrelid) AND p.attnotnull > c.attnotnull
  UNION
  SELECT 'foreign table ' || oid::regclass FROM members WHERE relkind = 'f'
  UNION
  SELECT format('%s.%I, which stores rows of %s', attrelid::regclass, attname, m.oid::regclass)
  FROM members m JOIN pg_type t ON t.oid = m.reltype JOIN pg_attribute ON atttypid IN (t.oid, t.typarray)
  UNION
  SELECT pg_describe_object(t.tableoid, t.oid, 0) || ', which would fire for each copied row (use plain ENABLE TRIGGER)'
  FROM pg_trigger t JOIN parts ON attrelid = tgrelid AND online
  WHERE tgenabled IN ('A', 'R') AND tgtype & 16 > 0 AND tgattr = '' AND tgname <> 'zzz_wide'
  UNION
  SELECT pg_describe_object(t.tableoid, t.oid, 0) || ', which would fire after the trigger zzz_wide (rename it)'
  FROM pg_trigger t JOIN parts ON attrelid = tgrelid AND online WHERE tgtype & 3 = 3 AND tgname > 'zzz_wide'
), narrow_types AS (SELECT oid FROM pg_type WHERE ARRAY[oid, typbasetype, typelem] && '{21,23}'
), visible (routine, name, rel) AS MATERIALIZED ( -- the names under which a function can refer to relations
  SELECT routine, relname, rel FROM routines JOIN pg_class ON oid = rel
  UNION SELECT routine, relname, oid FROM words JOIN pg_class ON relname = word::name AND relkind IN ('r', 'p', 'v', 'm')
    WHERE routine IN (SELECT routine FROM routines)
  UNION SELECT tgfoid, name, tgrelid FROM pg_trigger, unnest(ARRAY['new', 'old', tgoldtable, tgnewtable]) name
    WHERE tgfoid IN (SELECT routine FROM routines) AND name IS NOT NULL
), bodies AS (
  SELECT p.oid::regprocedure::text AS "Name", prosrc AS "Source",
    (SELECT json_object_agg(name, columns) FROM (
      SELECT name, array_remove(array_agg(DISTINCT attname), NULL) AS columns FROM visible v
      LEFT JOIN affected a USING (rel) LEFT JOIN pg_attribute ON (attrelid, attnum) = (rel, col) AND atttypid IN (21, 23)
      WHERE v.routine = p.oid GROUP BY name) t) AS "Tables",
    (SELECT json_object_agg(name, type::regtype) FROM (
      SELECT attname, atttypid FROM visible v JOIN pg_attribute ON attrelid = rel WHERE v.routine = p.oid
      UNION SELECT * FROM unnest(proargnames, coalesce(proallargtypes, proargtypes))
      UNION SELECT proname, prorettype FROM calls JOIN pg_proc c ON c.oid = callee
        WHERE routine = p.oid AND proname NOT IN ('min', 'max')) n (name, type)
      WHERE name <> '' AND type = ANY ('{date,jsonb,int4range,int4[],interval}'::regtype[])) AS "Types",
    ARRAY(SELECT DISTINCT name FROM visible v JOIN parts ON attrelid = rel WHERE online AND v.routine = p.oid) AS "Reordered",
    prorettype IN (SELECT reltype FROM members JOIN sizes USING (root) WHERE online) AS "ReturnsRow",
    EXISTS (TABLE narrow_types INTERSECT (SELECT prorettype
      UNION SELECT type FROM unnest(proallargtypes, proargmodes) a (type, mode) WHERE mode <> 'i'
      UNION SELECT atttypid FROM pg_type t JOIN pg_attribute ON attrelid = typrelid
        WHERE t.oid = prorettype AND typrelid <> ALL (rels))) AS "NarrowResult",
    ARRAY(SELECT json_build_object('Name', c.proname, 'Required', c.pronargs - c.pronargdefaults,
        'Narrow', ARRAY(SELECT t IN (TABLE narrow_types) FROM unnest(c.proargtypes) t),
        'Wide', ARRAY(SELECT t = ANY ('{int8,int8[],numeric,float8,anyelement}'::regtype[]) FROM unnest(c.proargtypes) t))
      FROM calls JOIN pg_proc c ON c.oid = callee WHERE routine = p.oid) AS "Callees"
  FROM (SELECT routine, array_agg(rel) AS rels FROM routines GROUP BY 1) r JOIN pg_proc p ON p.oid = r.routine
)
SELECT json_build_object(
  'Tables', (SELECT json_agg(json_build_object('Name', s.root::regclass, 'Schema', r.relnamespace::regnamespace,
      'Online', s.online,
      'Function', format('%s.wide_%s', r.relnamespace::regnamespace, left(md5(r.relname), 16)),
      'Members', ARRAY(SELECT oid::regclass::text FROM members WHERE root = s.root ORDER BY relispartition, 1),
      'MatchesWholeRows', EXISTS (SELECT FROM members m WHERE root = s.root AND relreplident = 'f'
        AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = m.oid AND indisprimary)),
      'Unvalidated', (SELECT json_agg(json_build_object('Table', conrelid::regclass, 'Name', conname,
          'Check', pg_get_expr(conbin, conrelid))) FROM pg_constraint JOIN members m ON m.oid = conrelid
        WHERE root = s.root AND contype = 'c' AND NOT convalidated AND conname <> 'wide_filled'),
      'Leaves', ARRAY(SELECT oid::regclass::text FROM members WHERE root = s.root AND relkind = 'r' ORDER BY 1),
      'Triggers', EXISTS (SELECT FROM pg_trigger JOIN members m ON m.oid = tgrelid AND m.root = s.root
        WHERE NOT tgisinternal AND tgenabled = 'O' AND tgtype & 16 > 0 AND tgattr = '') OR r.relhasrules,
      'Indexes', (SELECT json_agg(x ORDER BY i.relkind DESC, i.indrelid) FROM indexes i, json_array_elements(i.list) x
        WHERE i.root = s.root),
      'Columns', (SELECT json_agg(json_build_object('Name', quote_ident(c.attname), 'Raw', c.attname,
          'New', c.new, 'Type', format_type(c.atttypid, NULL), 'Modifier', c.atttypmod, 'NotNull', c.attnotnull,
          'NotNullName', (SELECT quote_ident(conname) FROM constraints
            WHERE (conrelid, contype, conkey[1]) = (s.root, 'n', c.attnum)),
          'Identity', CASE c.attidentity WHEN 'a' THEN 'ALWAYS' WHEN 'd' THEN 'BY DEFAULT' END,
          'Sequence', seqrelid::regclass, 'SequenceOptions', concat_ws(' ', 'INCREMENT', seqincrement, 'START', seqstart,
            'CACHE', seqcache, CASE WHEN seqmin NOT IN (-32768, -2147483648) THEN 'MINVALUE ' || seqmin END,
            CASE WHEN seqmax NOT IN (32767, 2147483647, 9223372036854775807) THEN 'MAXVALUE ' || seqmax END,
            CASE WHEN seqcycle THEN 'CYCLE' END))
          ORDER BY c.attnum)
        FROM columns c LEFT JOIN sequences USING (attrelid, attnum) WHERE c.attrelid = s.root))
    ORDER BY s.root::regclass::text) FROM sizes s JOIN pg_class r ON r.oid = s.root),
  'Dependents', (SELECT json_agg(jsonb_build_object('Name', name, 'Drop', drop, 'Create', "create") || coalesce(details, '{}')
    ORDER BY position, drop) FROM dependents),
  'Properties', ARRAY(SELECT statement FROM properties ORDER BY position, 1),
  'Locks', ARRAY(SELECT oid::regclass::text FROM locks ORDER BY level DESC, 1),
  'Relations', ARRAY(SELECT oid::bigint FROM locks WHERE oid NOT IN (SELECT seqrelid FROM sequences)),
  'Routines', (SELECT json_agg(b ORDER BY "Name") FROM bodies b),
  'RoutineNames', ARRAY(SELECT "Name" FROM bodies ORDER BY 1),
  'State', ARRAY(SELECT hash FROM state ORDER BY 1)::text,
  'TimeZone', current_setting('TimeZone'),
  'Obstacles', ARRAY(SELECT what FROM obstacles ORDER BY 1))::text
