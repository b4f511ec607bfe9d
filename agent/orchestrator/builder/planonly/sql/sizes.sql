-- Points each relation to its new file and sets its size.
UPDATE pg_class c SET relfilenode = r.file, relpages = r.pages, reltuples = r.rows,
       relallvisible = coalesce(r.all_visible, 0)
  FROM json_to_recordset($1) r(oid oid, file oid, pages int, rows real, all_visible int)
 WHERE c.oid = r.oid
