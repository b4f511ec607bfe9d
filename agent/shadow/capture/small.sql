-- The given tables that are small and have not been rewritten since the snapshot.
SELECT c.oid::int8 FROM pg_class c
WHERE c.oid = ANY ($1::int8[]::oid[]) AND c.relfilenode = pg_relation_filenode(c.oid) AND pg_table_size(c.oid) <= $2
