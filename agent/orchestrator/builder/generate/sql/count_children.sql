-- Recomputes the number of direct children of each row in a tree.
UPDATE {table} t SET numchild = coalesce(c.n, 0)
FROM {table} o LEFT JOIN (SELECT left({path}, -{step}) AS up, count(*) AS n FROM {table} GROUP BY 1) c ON c.up = o.{path}
WHERE o.{path} = t.{path} AND t.numchild <> coalesce(c.n, 0)
