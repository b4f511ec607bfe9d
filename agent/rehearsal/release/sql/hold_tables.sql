-- Returns statements that lock the tables with the names in $1, and those that have an index of such a name.
SELECT format('LOCK TABLE %s IN ACCESS SHARE MODE', c.oid::regclass)
  FROM pg_class c
 WHERE relkind IN ('r', 'p') AND c.oid >= 16384
   AND (relname = ANY ($1::name[]) OR c.oid IN (
          SELECT indrelid FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE i.relname = ANY ($1::name[])))
