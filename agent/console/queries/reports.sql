SELECT relation, check_name, result, source_rows, projected_rows, actual_rows, size_bytes
  FROM foreshadow.instance_reports
 WHERE name = $1
 ORDER BY CASE WHEN check_name = 'rows' THEN actual_rows = projected_rows
               WHEN check_name IN ('unique keys', 'foreign keys') THEN result LIKE '%, 0 not'
               ELSE check_name <> 'note' END,
          relation NULLS FIRST, check_name
 LIMIT 100;
