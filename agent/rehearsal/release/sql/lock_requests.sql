-- Returns the logged locks on tables that existed before the migration, in order. The tables in $1 that have none are
-- returned without a mode.
SELECT coalesce(transaction, ''), relation, name, coalesce(mode, ''), coalesce(at, 0), coalesce(timeout, '0'),
       coalesce(query, '')
  FROM information_schema.foreshadow_tables LEFT JOIN information_schema.foreshadow_locks USING (relation)
 WHERE mode IS NOT NULL OR relation = ANY ($1)
 ORDER BY at, name, mode
