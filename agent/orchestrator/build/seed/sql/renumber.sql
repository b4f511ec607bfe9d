-- Renumbers colliding rows after the highest number among the rows with the same other key columns.
UPDATE %[1]s n SET %[3]s = s.top + s.nth::integer
FROM (
  SELECT "fs$j" AS j, max(%[3]s) OVER (PARTITION BY %[4]s) AS top,
    count("fs$j") OVER (PARTITION BY %[4]s ORDER BY "fs$j") AS nth
  FROM (
    SELECT c.j AS "fs$j", n.* FROM (SELECT "fs$j" AS "fs$new", %[3]s, %[4]s FROM %[1]s) n
    LEFT JOIN foreshadow_seed.collisions c ON c.j = n."fs$new"
    UNION ALL SELECT NULL, NULL, %[3]s, %[4]s FROM %[2]s) u) s
WHERE n."fs$j" = s.j
