-- Returns the fields of largeRelation for the tables and materialized views that remain if the smallest ones, with $1 bytes
-- together, are left out. Empty indexes take space too, so only the rows count.
SELECT nspname::text, relname::text, pg_get_userbyid(relowner)::text, relkind = 'm',
       coalesce((SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute
                  WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''), ''),
       ARRAY(SELECT pg_relation_filepath(part) FROM unnest(ARRAY[c.oid, reltoastrelid]) part WHERE part <> 0
             UNION ALL
             SELECT pg_relation_filepath(indexrelid) FROM pg_index WHERE indrelid IN (c.oid, reltoastrelid))
  FROM (SELECT *, sum(bytes) OVER (ORDER BY bytes, oid) AS total
          FROM pg_class, LATERAL (SELECT pg_relation_size(oid) + coalesce(pg_relation_size(reltoastrelid), 0)) size (bytes)
         WHERE relkind IN ('r', 'm') AND oid >= 16384 AND relpersistence <> 't') c
  JOIN pg_namespace n ON n.oid = relnamespace
 WHERE total > $1::bigint
