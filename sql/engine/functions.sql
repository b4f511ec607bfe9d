-- The user-defined functions with these names that may write or read tables. A non-immutable function is accepted if
-- its body, and that of each function it names, only computes. To be safe, words in strings and comments count too.
WITH RECURSIVE called AS (
  SELECT p.proname, ns.nspname, p.oid
  FROM (SELECT pg_catalog.unnest($1::text[]) AS schema, pg_catalog.unnest($2::text[]) AS name) AS n
  JOIN pg_catalog.pg_proc p ON p.proname = n.name
  JOIN pg_catalog.pg_namespace ns ON ns.oid = p.pronamespace
  WHERE ns.nspname NOT IN ('pg_catalog', 'information_schema')
    AND CASE WHEN n.schema = '' THEN pg_catalog.pg_function_is_visible(p.oid) ELSE ns.nspname = n.schema
      AND ns.nspname <> 'foreshadow' END
    AND (p.provolatile <> 'i' OR ns.nspname = 'foreshadow')
    AND NOT EXISTS (SELECT FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_extension e ON e.oid = d.refobjid
      WHERE d.refclassid = 'pg_catalog.pg_extension'::pg_catalog.regclass
        AND d.classid = 'pg_catalog.pg_proc'::pg_catalog.regclass
        AND d.objid = p.oid AND d.deptype = 'e' AND e.extname NOT IN ('dblink', 'adminpack', 'lo', 'file_fdw',
          'postgres_fdw'))
), bodies AS NOT MATERIALIZED (
  SELECT p.oid, p.prolang, body,
    pg_catalog.regexp_split_to_array(pg_catalog.lower(body COLLATE "C"), '[^a-z0-9_$]+')::pg_catalog.name[] AS words
  FROM pg_catalog.pg_proc p, COALESCE(pg_catalog.pg_get_function_sqlbody(p.oid), p.prosrc) AS body
), reached (root, oid) AS (
  SELECT oid, oid FROM called
  UNION SELECT r.root, p.oid FROM reached r JOIN bodies b USING (oid)
    JOIN pg_catalog.pg_proc p ON p.proname = ANY (b.words) AND p.oid >= 16384 AND p.provolatile <> 'i'
)
SELECT c.proname, c.nspname, c.oid::text FROM called c
WHERE c.nspname = 'foreshadow' OR EXISTS (
  SELECT FROM reached r JOIN bodies b USING (oid) JOIN pg_catalog.pg_language l ON l.oid = b.prolang
  WHERE r.root = c.oid AND (l.lanname NOT IN ('sql', 'plpgsql') OR b.body ~ '"|[^\x01-\x7f]'
    OR b.words && '{insert, update, delete, merge, truncate, copy, execute, call, do, create, alter, drop, grant, revoke,
      comment, security, reassign, import, refresh, lock, listen, unlisten, notify, load, analyze, analyse, vacuum,
      cluster, reindex, checkpoint, discard, prepare, deallocate, explain, set, reset, fetch, move, open, close, cursor,
      commit, rollback, set_config, nextval, setval, currval, lastval, information_schema, foreshadow}'
    OR EXISTS (SELECT FROM pg_catalog.unnest(b.words) word
      WHERE word ~ '^(pg_(?!catalog$|typeof$)|lo_|loread$|lowrite$|txid_|ts_stat$|ts_rewrite$|brin_|gin_)|_to_xml')
    OR b.words && '{from, table}' AND EXISTS (
      SELECT FROM pg_catalog.pg_class t JOIN pg_catalog.pg_namespace s ON s.oid = t.relnamespace
      WHERE t.relname = ANY (b.words) AND t.relkind NOT IN ('c', 'i', 'I')
        AND (s.nspname = ANY (b.words) OR pg_catalog.pg_table_is_visible(t.oid) OR EXISTS (
          SELECT FROM reached o JOIN pg_catalog.pg_proc f USING (oid) WHERE o.root = c.oid AND f.proconfig IS NOT NULL)))))
