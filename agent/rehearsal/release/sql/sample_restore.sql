-- Restores the planner's sizes $1, except for truncated relations. A change of a column's type recreates its indexes under
-- the same names, and a rewritten table has no visibility map.
UPDATE pg_class c SET relpages = greatest(c.relpages, s.pages), reltuples = s.rows,
       relallvisible = CASE WHEN c.relfilenode = s.node OR c.relallvisible > 0 THEN s.visible ELSE 0 END
  FROM json_to_recordset($1) s(oid oid, node oid, name text, pages int4, visible int4, rows float4)
 WHERE c.oid = coalesce((SELECT oid FROM pg_class WHERE oid = s.oid),
                        (SELECT i.oid FROM pg_class i JOIN pg_am m ON m.oid = i.relam
                          WHERE i.oid = to_regclass(s.name) AND i.relkind = 'i' AND m.amname = 'btree'))
   AND (c.relfilenode = s.node OR c.reltuples > 0)
