-- Stores the primary's relation sizes, which source_sizes.sql reads, in pg_class.
UPDATE pg_catalog.pg_class c
   SET relpages = n.relpages, reltuples = n.reltuples, relallvisible = n.relallvisible
    FROM pg_catalog.json_to_recordset($1)
         AS n(oid pg_catalog.oid, relpages pg_catalog.int4, reltuples pg_catalog.float4, relallvisible pg_catalog.int4)
  WHERE c.oid = n.oid
    AND (c.relpages, c.reltuples, c.relallvisible) IS DISTINCT FROM (n.relpages, n.reltuples, n.relallvisible)
