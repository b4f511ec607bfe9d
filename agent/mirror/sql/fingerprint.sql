-- Hashes of the schema, privileges and roles: one per relation with its dependent objects, one per function (by negated
-- OID), one for roles (1) and one for the rest (0). Temporary tables, statistics and table rewrites (TRUNCATE, REFRESH
-- MATERIALIZED VIEW, VACUUM FULL) must not change them, so TOAST tables are excluded. So are objects that are never
-- copied: schema foreshadow, which the agent creates at its first start, and comments on event triggers and
-- publications. hash_record_extended sums the fields, which would hide two swapped fields, so its result is hashed
-- again.
--
-- Unless :all is true, only relations with a catalog row written by transaction $1 or later are read. Deleted rows
-- leave no trace, so an extra hash (2) covers the existence of relations and of parts that can be dropped without
-- updating another row, and the names of roles. A frozen row keeps its xmin, so after XID wraparound it may be mistaken
-- for a new one, which only costs a little time.
WITH written(oid, version) AS (
  SELECT attrelid, xmin FROM pg_catalog.pg_attribute WHERE attnum > 0
  UNION ALL SELECT oid, xmin FROM pg_catalog.pg_class
  UNION ALL SELECT indrelid, xmin FROM pg_catalog.pg_index
  UNION ALL SELECT conrelid, xmin FROM pg_catalog.pg_constraint
  UNION ALL SELECT tgrelid, xmin FROM pg_catalog.pg_trigger
  UNION ALL SELECT ev_class, xmin FROM pg_catalog.pg_rewrite
  UNION ALL SELECT polrelid, xmin FROM pg_catalog.pg_policy
  UNION ALL SELECT seqrelid, xmin FROM pg_catalog.pg_sequence
  UNION ALL SELECT ftrelid, xmin FROM pg_catalog.pg_foreign_table
  UNION ALL SELECT typrelid, xmin FROM pg_catalog.pg_type WHERE typrelid <> 0
  UNION ALL SELECT objoid, xmin FROM pg_catalog.pg_description WHERE classoid = 'pg_catalog.pg_class'::pg_catalog.regclass
), permanent AS NOT MATERIALIZED (
  SELECT * FROM pg_catalog.pg_class
  WHERE oid >= 16384 AND relpersistence <> 't' AND relnamespace <> 'pg_toast'::pg_catalog.regnamespace
    AND relnamespace IS DISTINCT FROM (SELECT pg_catalog.to_regnamespace('foreshadow'))
), relations(oid, part, reltype) AS (
  SELECT oid, 0::pg_catalog.int8, reltype FROM permanent WHERE relkind = 'c'
  UNION ALL SELECT oid, oid::pg_catalog.int8, reltype FROM permanent
  WHERE relkind IN ('r', 'v', 'm', 'p', 'f', 'S') AND :all
  UNION ALL SELECT oid, oid::pg_catalog.int8, reltype FROM permanent
  WHERE relkind IN ('r', 'v', 'm', 'p', 'f', 'S') AND NOT :all AND oid = ANY (ARRAY(
    SELECT coalesce(indrelid, w.oid) FROM written w LEFT JOIN pg_catalog.pg_index ON indexrelid = w.oid
    WHERE pg_catalog.age(version) <= (SELECT pg_catalog.age($1::pg_catalog.text::pg_catalog.xid8::pg_catalog.xid))
      AND pg_catalog.age(version) >= 0))
), members(oid, part) AS (
  SELECT oid, part FROM relations
  UNION ALL SELECT indexrelid, part FROM relations JOIN pg_catalog.pg_index ON indrelid = oid
), schemas AS (
  SELECT oid, xmin FROM pg_catalog.pg_namespace
  WHERE nspname NOT LIKE 'pg\_temp\_%' AND nspname NOT LIKE 'pg\_toast%' AND nspname <> 'foreshadow'
), objects(part, hash) AS (
  SELECT part, pg_catalog.hash_record_extended(ROW(text 'class', oid, relname, relnamespace, relkind, relowner,
    relacl::text, reloptions, reltablespace, relrowsecurity, relforcerowsecurity, relreplident, relispartition, relpartbound::text,
    relpersistence, reloftype), 0)
  FROM members JOIN pg_catalog.pg_class USING (oid)
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'attribute', attrelid, attnum, a.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_attribute a ON a.attrelid = r.oid WHERE attnum > 0
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'attrdef', d.oid, d.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_attrdef d ON d.adrelid = r.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'constraint', c.oid, c.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_constraint c ON c.conrelid = r.oid
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'constraint', c.oid, c.xmin), 0)
  FROM pg_catalog.pg_constraint c JOIN schemas s ON s.oid = c.connamespace WHERE conrelid = 0
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'index', indexrelid, indisvalid, indisready,
    indisreplident, indisprimary, indisunique, indisclustered), 0)
  FROM relations r JOIN pg_catalog.pg_index i ON i.indrelid = r.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'inherits', inhrelid, inhparent), 0)
  FROM members m JOIN pg_catalog.pg_inherits ON inhrelid = m.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'trigger', t.oid, t.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_trigger t ON t.tgrelid = r.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'rewrite', w.oid, w.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_rewrite w ON w.ev_class = r.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'sequence', seqrelid, q.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_sequence q ON q.seqrelid = r.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'foreign_table', ftrelid, f.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_foreign_table f ON f.ftrelid = r.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'policy', p.oid, p.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_policy p ON p.polrelid = r.oid
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'type', t.oid, t.xmin), 0)
  FROM relations r JOIN pg_catalog.pg_type t ON t.oid = r.reltype
  UNION ALL SELECT part, pg_catalog.hash_record_extended(ROW(text 'description', d.objoid, d.objsubid, d.xmin), 0)
  FROM members m JOIN pg_catalog.pg_description d
    ON d.objoid = m.oid AND d.classoid = 'pg_catalog.pg_class'::pg_catalog.regclass
  -- the array type of each type changes only with it
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'type', t.oid, t.xmin), 0)
  FROM pg_catalog.pg_type t JOIN schemas s ON s.oid = t.typnamespace
  WHERE typrelid = 0 AND typinput <> 'pg_catalog.array_in'::pg_catalog.regproc
    AND (t.oid >= 16384 OR typacl IS NOT NULL)
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'schema', oid, xmin), 0) FROM schemas
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(kind, oid, version), 0) FROM (
    SELECT 'statistics' AS kind, oid, xmin AS version FROM pg_catalog.pg_statistic_ext
    UNION ALL SELECT 'operator', oid, xmin FROM pg_catalog.pg_operator
    UNION ALL SELECT 'opclass', oid, xmin FROM pg_catalog.pg_opclass
    UNION ALL SELECT 'opfamily', oid, xmin FROM pg_catalog.pg_opfamily
    UNION ALL SELECT 'amop', oid, xmin FROM pg_catalog.pg_amop
    UNION ALL SELECT 'amproc', oid, xmin FROM pg_catalog.pg_amproc
    UNION ALL SELECT 'access_method', oid, xmin FROM pg_catalog.pg_am
    UNION ALL SELECT 'cast', oid, xmin FROM pg_catalog.pg_cast
    UNION ALL SELECT 'transform', oid, xmin FROM pg_catalog.pg_transform
    UNION ALL SELECT 'conversion', oid, xmin FROM pg_catalog.pg_conversion
    UNION ALL SELECT 'collation', oid, xmin FROM pg_catalog.pg_collation
    UNION ALL SELECT 'ts_config', oid, xmin FROM pg_catalog.pg_ts_config
    UNION ALL SELECT 'ts_dict', oid, xmin FROM pg_catalog.pg_ts_dict
    UNION ALL SELECT 'fdw', oid, xmin FROM pg_catalog.pg_foreign_data_wrapper
    UNION ALL SELECT 'server', oid, xmin FROM pg_catalog.pg_foreign_server
    UNION ALL SELECT 'tablespace', oid, xmin FROM pg_catalog.pg_tablespace
  ) o WHERE oid >= 16384
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'ts_config_map', mapcfg, maptokentype, mapseqno, mapdict), 0)
  FROM pg_catalog.pg_ts_config_map
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'language', oid, xmin), 0) FROM pg_catalog.pg_language
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'acl', oid, relacl::text), 0) FROM pg_catalog.pg_class
  WHERE oid < 16384 AND relacl IS NOT NULL
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'acl', attrelid, attnum, attacl::text), 0)
  FROM pg_catalog.pg_attribute WHERE attrelid < 16384 AND attacl IS NOT NULL
  UNION ALL SELECT CASE WHEN oid >= 16384 THEN -oid::pg_catalog.int8 ELSE 0 END,
    pg_catalog.hash_record_extended(ROW(text 'proc', oid, xmin), 0)
  FROM pg_catalog.pg_proc WHERE (oid >= 16384 OR proacl IS NOT NULL)
    AND pronamespace IS DISTINCT FROM (SELECT pg_catalog.to_regnamespace('foreshadow'))
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'enum', oid, xmin), 0) FROM pg_catalog.pg_enum
  UNION ALL SELECT CASE classoid WHEN 'pg_catalog.pg_proc'::pg_catalog.regclass THEN -objoid::pg_catalog.int8 ELSE 0 END,
    pg_catalog.hash_record_extended(ROW(text 'description', objoid, classoid, objsubid, xmin), 0)
  FROM pg_catalog.pg_description WHERE classoid NOT IN ('pg_catalog.pg_class'::pg_catalog.regclass,
    'pg_catalog.pg_event_trigger'::pg_catalog.regclass, 'pg_catalog.pg_publication'::pg_catalog.regclass)
    AND (objoid >= 16384 OR classoid IN ('pg_catalog.pg_namespace'::pg_catalog.regclass, 'pg_catalog.pg_extension'::pg_catalog.regclass))
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'extension', oid, xmin), 0) FROM pg_catalog.pg_extension
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'member', classid, objid, refobjid), 0)
  FROM pg_catalog.pg_depend WHERE refclassid = 'pg_catalog.pg_extension'::pg_catalog.regclass AND deptype = 'e'
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'default_acl', oid, xmin), 0) FROM pg_catalog.pg_default_acl
  UNION ALL SELECT 1, pg_catalog.hash_record_extended(ROW(text 'role', oid, rolname, rolsuper, rolinherit, rolbypassrls), 0)
  FROM pg_catalog.pg_roles
  UNION ALL SELECT 1, pg_catalog.hash_record_extended(ROW(text 'member', pg_catalog.to_jsonb(m) - 'oid'), 0)
  FROM pg_catalog.pg_auth_members m
  UNION ALL SELECT 0, pg_catalog.hash_record_extended(ROW(text 'database', oid, datname, datdba, datacl::text), 0)
  FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database()
  UNION ALL SELECT 2, pg_catalog.hashoidextended(oid, 0) FROM permanent
  UNION ALL SELECT 2, pg_catalog.hashoidextended(c.oid, 1)
  FROM pg_catalog.pg_constraint c JOIN schemas s ON s.oid = c.connamespace
  UNION ALL SELECT 2, pg_catalog.hashoidextended(t.oid, 2)
  FROM pg_catalog.pg_trigger t JOIN permanent p ON p.oid = tgrelid
  UNION ALL SELECT 2, pg_catalog.hashoidextended(w.oid, 3)
  FROM pg_catalog.pg_rewrite w JOIN permanent p ON p.oid = ev_class
  UNION ALL SELECT 2, pg_catalog.hashoidextended(y.oid, 4)
  FROM pg_catalog.pg_policy y JOIN permanent p ON p.oid = polrelid
  UNION ALL SELECT 2, pg_catalog.hashoidextended(inhrelid, inhparent::pg_catalog.int8)
  FROM pg_catalog.pg_inherits JOIN permanent p ON p.oid = inhrelid
  UNION ALL SELECT 2, pg_catalog.hashoidextended(objoid, 5 + objsubid)
  FROM pg_catalog.pg_description JOIN permanent p ON p.oid = objoid
  WHERE classoid = 'pg_catalog.pg_class'::pg_catalog.regclass
  -- a relation's privileges are hashed with the names of roles
  UNION ALL SELECT 2, pg_catalog.hash_record_extended(ROW(text 'role', oid, rolname), 0) FROM pg_catalog.pg_roles
)
SELECT part, pg_catalog.bit_xor(pg_catalog.hashint8extended(hash, 0)) FROM objects GROUP BY part
