-- Lists up to ten unlogged tables of this database by name.
SELECT coalesce(string_agg(name, ', ') FILTER (WHERE n <= 10), '')
  || CASE WHEN count(*) > 10 THEN format(' and %s more', count(*) - 10) ELSE '' END
FROM (SELECT oid::regclass::text AS name, row_number() OVER (ORDER BY oid::regclass::text) AS n FROM pg_class
  WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY n) t
