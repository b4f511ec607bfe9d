-- Recomputes the number of direct children of each row in a tree.
UPDATE %[2]s t SET numchild = coalesce(c.n, 0)
FROM %[2]s o LEFT JOIN (SELECT left(%[1]s, -%[3]d) AS up, count(*) AS n FROM %[2]s GROUP BY 1) c ON c.up = o.%[1]s
WHERE o.%[1]s = t.%[1]s AND t.numchild <> coalesce(c.n, 0)
