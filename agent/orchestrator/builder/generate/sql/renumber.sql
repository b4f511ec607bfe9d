-- Renumbers colliding rows after the highest number among the rows with the same other key columns.
UPDATE {stage} n SET {number} = s.top + s.nth::integer
FROM (
  SELECT "fs$j" AS j, max({number}) OVER (PARTITION BY {other_columns}) AS top,
    count("fs$j") OVER (PARTITION BY {other_columns} ORDER BY "fs$j") AS nth
  FROM (
    SELECT c.j AS "fs$j", n.* FROM (SELECT "fs$j" AS "fs$new", {number}, {other_columns} FROM {stage}) n
    LEFT JOIN {stage}_collisions c ON c.j = n."fs$new"
    UNION ALL SELECT NULL, NULL, {number}, {other_columns} FROM {table}{where_has_new_rows}) u) s
WHERE n."fs$j" = s.j
