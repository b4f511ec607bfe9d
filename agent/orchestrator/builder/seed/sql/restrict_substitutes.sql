-- Returns each policy, view and SECURITY DEFINER function that depends on a type that text has replaced, and a statement
-- that closes it. Text compares differently, so such an object could show rows that the primary hides.
-- The same applies to the excluded tables $1 and their columns $2, whose values are missing.
WITH RECURSIVE affected (class, object, part) AS (
  SELECT classoid, objoid, 0 FROM pg_description
  WHERE classoid = 'pg_type'::regclass AND description = 'foreshadow substitute'
  UNION
  SELECT 'pg_class'::regclass, * FROM unnest($1::int8[]::oid[], $2::int[])
  UNION
  SELECT dependent.* FROM affected, LATERAL (
    SELECT classid, objid, objsubid FROM pg_depend
    WHERE (refclassid, refobjid) = (class, object) AND part IN (0, refobjsubid)
    UNION ALL
    SELECT 'pg_class'::regclass, ev_class, 0 FROM pg_rewrite WHERE (tableoid, oid) = (class, object) AND ev_type = '1'
    UNION ALL -- a reference to a whole row records no dependency on its columns
    SELECT classid, objid, 0 FROM pg_depend
    LEFT JOIN pg_policy p ON (p.tableoid, p.oid) = (classid, objid)
    LEFT JOIN pg_rewrite r ON (r.tableoid, r.oid) = (classid, objid)
    WHERE (refclassid, refobjid) = (class, object) AND coalesce(polqual, ev_action)::text LIKE '%:varattno 0 %'
      AND object = ANY ($1::int8[]::oid[])
    UNION ALL -- a function's body records no dependencies, so it is searched for the name
    SELECT p.tableoid, p.oid, 0 FROM pg_identify_object_as_address(class, object, part), pg_proc p
    WHERE p.oid >= 16384 AND prosrc ~* ('\m' || substring(object_names[cardinality(object_names)] FROM '(\w+)\W*$') || '\M')
  ) dependent
), privileged (class, object, kind, owner) AS (
  SELECT tableoid, oid, 'TABLE', relowner FROM pg_class WHERE relkind IN ('v', 'm')
  UNION ALL
  SELECT tableoid, oid, 'ROUTINE', proowner FROM pg_proc WHERE prosecdef
)
SELECT identity, 'lets no row through', format('ALTER POLICY %s USING (false)', identity)
FROM affected JOIN pg_policy p ON (p.tableoid, p.oid) = (class, object), pg_identify_object(class, object, 0)
WHERE polqual IS NOT NULL
UNION
SELECT identity, 'lacks its grants', format('REVOKE ALL ON %s %s FROM PUBLIC, %s CASCADE', kind, identity,
  (SELECT string_agg(quote_ident(rolname), ', ') FROM pg_roles WHERE oid <> owner))
FROM affected JOIN privileged USING (class, object), pg_identify_object(class, object, 0)
ORDER BY 1
