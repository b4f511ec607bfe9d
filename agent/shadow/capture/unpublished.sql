-- Whether any table is outside the agent's publications and cannot be published by the agent, because the agent neither
-- has nor will be granted its owner's role.
SELECT EXISTS (
  SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relkind = 'r' AND c.relpersistence = 'p'
    AND n.nspname NOT IN ('information_schema', 'foreshadow') AND n.nspname !~ '^pg_'
    AND format('GRANT %s TO foreshadow', c.relowner::regrole) <> ALL (coalesce($1::text[], '{}'))
    AND NOT coalesce(pg_has_role(to_regrole('foreshadow'), c.relowner, 'USAGE'), false)
    AND NOT EXISTS (SELECT FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid
      WHERE p.pubname IN ('foreshadow', 'foreshadow_inserts')
        AND (r.prrelid = c.oid OR r.prrelid IN (SELECT relid FROM pg_partition_ancestors(c.oid)))))
