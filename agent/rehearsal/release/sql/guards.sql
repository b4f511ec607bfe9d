-- Returns the constraints, unique indexes, triggers and policies that are in force on the tables with the names in $1, and
-- those of the tables that have row-level security.
WITH tables AS (SELECT oid, relrowsecurity FROM pg_class WHERE relname = ANY ($1::name[]))
SELECT oid FROM pg_constraint WHERE conrelid IN (SELECT oid FROM tables)
UNION ALL
SELECT indexrelid FROM pg_index WHERE indrelid IN (SELECT oid FROM tables) AND indisunique AND indisready
UNION ALL
SELECT oid FROM pg_trigger WHERE tgrelid IN (SELECT oid FROM tables) AND tgenabled <> 'D'
UNION ALL
SELECT oid FROM pg_policy WHERE polrelid IN (SELECT oid FROM tables)
UNION ALL
SELECT oid FROM tables WHERE relrowsecurity
