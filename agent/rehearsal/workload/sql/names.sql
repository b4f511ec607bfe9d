-- Returns the relations named $1, whether this session finds them without a schema, and their columns.
SELECT nspname::text, relname::text, pg_table_is_visible(c.oid),
       ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid)
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relname = $1
