-- Gives the colliding rows the newest parents that no row refers to.
-- Arguments: the staging table, the referencing column, the referenced column, the parent table, the table.
UPDATE %[1]s n SET %[2]s = p.key
FROM (SELECT j, row_number() OVER (ORDER BY j DESC) AS i FROM foreshadow_seed.collisions) c
JOIN (SELECT p.%[3]s AS key, row_number() OVER (ORDER BY p.%[3]s DESC) AS i FROM %[4]s p
      WHERE p.%[3]s IS NOT NULL AND NOT EXISTS (SELECT FROM %[5]s o WHERE o.%[2]s = p.%[3]s)
        AND NOT EXISTS (SELECT FROM %[1]s o WHERE o.%[2]s = p.%[3]s)) p ON p.i = c.i
WHERE n."fs$j" = c.j
