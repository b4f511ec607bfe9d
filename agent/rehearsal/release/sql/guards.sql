-- Returns the constraints, unique indexes, triggers and policies that are in force on the tables with the names in $1 or
-- the OIDs in $2, and those of the tables that have row-level security.
-- Each has its OID, its table and its name.
SELECT guard.oid, t.oid, guard.name::text
  FROM pg_class t, LATERAL (
         SELECT oid, conname FROM pg_constraint WHERE conrelid = t.oid
         UNION ALL
         SELECT oid, relname FROM pg_index JOIN pg_class ON oid = indexrelid WHERE indrelid = t.oid AND indisunique AND indisready
         UNION ALL
         SELECT oid, tgname FROM pg_trigger WHERE tgrelid = t.oid AND tgenabled <> 'D'
         UNION ALL
         SELECT oid, polname FROM pg_policy WHERE polrelid = t.oid
         UNION ALL
         SELECT t.oid, t.relname WHERE t.relrowsecurity) guard (oid, name)
 WHERE t.relname = ANY ($1::name[]) OR t.oid = ANY ($2::oid[])
