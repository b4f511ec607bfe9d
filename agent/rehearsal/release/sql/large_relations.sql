-- Returns the fields of largeRelation for the tables and materialized views that remain if the smallest ones, with $1 bytes
-- together, are left out, and for the tables that refer to these. Empty indexes take space too, so only the rows count.
WITH RECURSIVE relations AS (
  SELECT c.*, coalesce(pg_partition_root(c.oid), c.oid)::oid AS root, sum(bytes) OVER (ORDER BY bytes, c.oid) AS total
    FROM pg_class c, LATERAL (SELECT pg_relation_size(c.oid) + coalesce(pg_relation_size(reltoastrelid), 0)) size (bytes)
   WHERE relkind IN ('r', 'm') AND c.oid >= 16384 AND relpersistence <> 't'
), roots (root) AS (
  SELECT root FROM relations WHERE total > $1::bigint
  UNION
  SELECT coalesce(pg_partition_root(conrelid), conrelid)::oid
    FROM roots JOIN pg_constraint ON coalesce(pg_partition_root(confrelid), confrelid)::oid = root
   WHERE contype = 'f'
)
SELECT nspname::text, relname::text, pg_get_userbyid(relowner)::text, relkind = 'm', relforcerowsecurity,
       coalesce((SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute
                  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''), ''),
       ARRAY(SELECT pg_relation_filepath(part) FROM unnest(ARRAY[c.oid, reltoastrelid]) part WHERE part <> 0
             UNION ALL
             SELECT pg_relation_filepath(indexrelid) FROM pg_index WHERE indrelid IN (c.oid, reltoastrelid))
  FROM relations c JOIN roots USING (root) JOIN pg_namespace n ON n.oid = relnamespace
 ORDER BY c.oid
