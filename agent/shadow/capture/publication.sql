-- A publication's options, its schemas, and the comment that it still needs. The event triggers recognize a
-- custom-named publication by this comment. The schemas come from pg_depend, as PostgreSQL 14 has no catalog for them.
SELECT p.puballtables, NOT p.pubviaroot AND coalesce(to_jsonb(p) ->> 'pubgencols', 'n') = 'n' AND concat_ws(', ',
    CASE WHEN p.pubinsert THEN 'insert' END, CASE WHEN p.pubupdate THEN 'update' END,
    CASE WHEN p.pubdelete THEN 'delete' END, CASE WHEN p.pubtruncate THEN 'truncate' END) = $2,
  (SELECT coalesce(array_agg(n.nspname::text), '{}')
    FROM pg_depend d JOIN pg_depend s USING (classid, objid) JOIN pg_namespace n ON n.oid = s.refobjid
    WHERE d.classid = to_regclass('pg_catalog.pg_publication_namespace')
    AND d.refclassid = 'pg_publication'::regclass AND d.refobjid = p.oid AND s.refclassid = 'pg_namespace'::regclass),
  CASE WHEN p.pubname NOT IN ('foreshadow', 'foreshadow_inserts') AND pg_has_role(p.pubowner, 'USAGE')
    AND coalesce(d.comment, '') NOT LIKE '%read by foreshadow%'
    THEN quote_literal(concat_ws('; ', d.comment, 'read by foreshadow')) ELSE '' END
FROM pg_publication p, obj_description(p.oid, 'pg_publication') d (comment) WHERE p.pubname = $1
