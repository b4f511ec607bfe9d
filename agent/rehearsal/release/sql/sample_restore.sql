-- Restores the planner's sizes $1 of the relations that still have their files.
UPDATE pg_class c SET relpages = s.pages, relallvisible = s.visible, reltuples = s.rows
  FROM json_to_recordset($1) s(oid oid, node oid, pages int4, visible int4, rows float4)
 WHERE c.oid = s.oid AND c.relfilenode = s.node
