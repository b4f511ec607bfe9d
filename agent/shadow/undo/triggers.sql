-- The user triggers that changes of these tables fire. Before PostgreSQL 15, those of partitions are marked as internal.
SELECT pg_catalog.json_build_object('OID', tgrelid::bigint, 'Name', tgname, 'Events', tgtype)::text
FROM pg_catalog.pg_trigger
WHERE tgrelid IN (0{{range .Changed}}, {{.Relation.OID}}{{end}}) AND tgenabled IN ('O', 'A')
  AND (NOT tgisinternal OR tgconstraint = 0)
ORDER BY tgname
