-- Maps a table's historical column types to their current OIDs. A type that was re-created, as by a restore, has a new
-- OID. If the table was dropped ($3), the old OID may belong to another type. A dropped type becomes text.
SELECT coalesce(CASE WHEN NOT $3::boolean OR n.name = '' THEN t.oid END, pg_catalog.to_regtype(nullif(n.name, '')),
  'pg_catalog.text'::pg_catalog.regtype)::oid::text
FROM ROWS FROM (pg_catalog.unnest($1::oid[]), pg_catalog.unnest($2::text[])) WITH ORDINALITY AS n(typ, name, place)
LEFT JOIN pg_catalog.pg_type t ON t.oid = n.typ ORDER BY n.place
