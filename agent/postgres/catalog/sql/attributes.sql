-- The columns of the relations $1, which may be indexes.
SELECT attrelid, attname::text, attnum, atttypid, attcollation FROM pg_catalog.pg_attribute
 WHERE attrelid = ANY ($1::pg_catalog.oid[]) AND attnum > 0 AND NOT attisdropped
