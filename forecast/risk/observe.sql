-- The properties that show whether a statement touched a relation: its name, columns, file, rows read and changed, and
-- this session's locks. Covers all relations if $1 is true, otherwise those that this session has locked.
SELECT pg_catalog.json_build_object(
  'relations', (SELECT coalesce(pg_catalog.json_agg(pg_catalog.json_build_object('oid', c.oid::int8,
    'name', n.nspname || '.' || c.relname, 'kind', c.relkind,
      'file', coalesce(pg_catalog.pg_relation_filenode(c.oid), 0)::int8, 'table', coalesce(i.indrelid, o.refobjid,
        0)::int8,
      'read', CASE WHEN c.relkind IN ('r', 'm', 'i') THEN pg_catalog.pg_stat_get_xact_tuples_returned(c.oid) ELSE 0 END,
      'changed', CASE WHEN c.relkind = 'r'
        THEN pg_catalog.pg_stat_get_xact_tuples_updated(c.oid) + pg_catalog.pg_stat_get_xact_tuples_deleted(c.oid)
        ELSE 0 END,
      'added', CASE WHEN c.relkind = 'r' THEN pg_catalog.pg_stat_get_xact_tuples_inserted(c.oid) ELSE 0 END,
      'method', CASE c.relkind WHEN 'i' THEN (SELECT m.amname FROM pg_catalog.pg_am m WHERE m.oid = c.relam) END,
      'required', CASE WHEN c.relkind IN ('r', 'p') THEN (SELECT pg_catalog.json_agg(a.attnum::text)
        FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
          AND a.attnotnull AND NOT a.atthasdef AND a.attidentity = '' AND NOT EXISTS (SELECT FROM pg_catalog.pg_trigger g
            WHERE g.tgrelid = c.oid AND g.tgtype & 7 = 7 AND g.tgenabled <> 'D')) END, -- BEFORE INSERT, for each row
      'columns', CASE WHEN i.indrelid IS NULL AND c.relkind <> 'S' THEN (SELECT pg_catalog.json_object_agg(a.attnum,
        a.attname) FROM pg_catalog.pg_attribute a
        WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped) END)), '[]')
    FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
      LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid
    LEFT JOIN pg_catalog.pg_depend o ON c.relkind = 'S' AND o.classid = 'pg_catalog.pg_class'::pg_catalog.regclass
      AND o.objid = c.oid AND o.refclassid = o.classid AND o.deptype IN ('a', 'i')
   WHERE ($1::bool OR c.oid IN (SELECT l.relation FROM pg_catalog.pg_locks l WHERE l.pid = pg_catalog.pg_backend_pid()))
     AND c.relkind IN ('r', 'p', 'v', 'm', 'f', 'c', 'i', 'I', 'S') AND c.relpersistence <> 't'
       AND n.nspname NOT IN ('pg_catalog', 'information_schema', 'pg_toast')),
  'locks', (SELECT coalesce(pg_catalog.json_agg(pg_catalog.json_build_object('oid', l.relation::int8, 'mode', l.mode)),
    '[]') FROM pg_catalog.pg_locks l
    WHERE l.locktype = 'relation' AND l.granted AND l.pid = pg_catalog.pg_backend_pid() AND l.relation >= 16384))::text
