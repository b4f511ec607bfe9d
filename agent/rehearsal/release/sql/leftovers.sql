-- Returns a statement that removes each thing that an interrupted CONCURRENTLY has left.
SELECT 'DROP INDEX CONCURRENTLY ' || indexrelid::regclass
  FROM pg_index JOIN pg_class ON oid = indexrelid
 WHERE NOT indisvalid AND relkind = 'i'
UNION ALL
SELECT format('ALTER TABLE %s DETACH PARTITION %s FINALIZE', inhparent::regclass, inhrelid::regclass)
  FROM pg_inherits
 WHERE inhdetachpending
 ORDER BY 1
