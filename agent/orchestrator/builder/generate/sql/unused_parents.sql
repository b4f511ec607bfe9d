-- Gives the colliding rows the newest parents that no row refers to.
UPDATE {stage} n SET {reference} = p.key
FROM (SELECT j, row_number() OVER (ORDER BY j DESC) AS i FROM {stage}_collisions) c
JOIN (SELECT p.{key} AS key, row_number() OVER (ORDER BY p.{key} DESC) AS i FROM {parent} p
      WHERE p.{key} IS NOT NULL AND NOT EXISTS (SELECT FROM {table} o WHERE o.{reference} = p.{key})
        AND NOT EXISTS (SELECT FROM {stage} o WHERE o.{reference} = p.{key})) p ON p.i = c.i
WHERE n."fs$j" = c.j
