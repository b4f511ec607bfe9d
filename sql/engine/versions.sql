-- User-defined overloads for built-in types and their domains: functions by name, operators that DuckDB computes, all
-- comparisons as =, and casts as ::. $1 lists the function OIDs to consider; empty means all.
WITH own AS MATERIALIZED (
  SELECT p.oid, p.proname, EXISTS (SELECT FROM pg_catalog.pg_proc b WHERE b.proname = p.proname AND b.oid < 16384)
    AND NOT EXISTS (SELECT FROM pg_catalog.pg_type t
      WHERE t.oid = ANY (p.proargtypes) AND t.oid >= 16384 AND t.typtype <> 'd') AS alike
  FROM pg_catalog.pg_proc p WHERE p.oid >= 16384 AND ($1::oid[] = '{}' OR p.oid = ANY ($1::oid[]))),
operators AS MATERIALIZED (
  SELECT o.oid, CASE WHEN o.oprname ~ '^[<>=]+$' THEN '=' ELSE o.oprname::text END AS name
  FROM pg_catalog.pg_operator o JOIN own ON own.oid = o.oprcode
  LEFT JOIN pg_catalog.pg_type l ON l.oid = o.oprleft JOIN pg_catalog.pg_type r ON r.oid = o.oprright
  WHERE o.oid >= 16384 AND (l.oid IS NULL OR l.oid < 16384 OR l.typtype = 'd') AND (r.oid < 16384 OR r.typtype = 'd')
    AND o.oprname ~ '^([<>=]+|[-+*/%]|[|][|]|!?~~?[*]?)$'
    AND EXISTS (SELECT FROM pg_catalog.pg_operator b LEFT JOIN pg_catalog.pg_type bl ON bl.oid = b.oprleft
        JOIN pg_catalog.pg_type br ON br.oid = b.oprright
      WHERE b.oprname = o.oprname AND b.oid < 16384 AND (b.oprname = '||'
        OR br.typcategory = r.typcategory AND bl.typcategory IS NOT DISTINCT FROM l.typcategory)))
SELECT proname::text FROM own WHERE alike AND pg_catalog.pg_function_is_visible(oid)
UNION SELECT name FROM operators
UNION SELECT '::' FROM own JOIN pg_catalog.pg_cast c ON c.castfunc = own.oid
  WHERE c.castsource < 16384 AND c.casttarget < 16384
