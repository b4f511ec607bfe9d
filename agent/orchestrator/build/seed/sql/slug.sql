-- Tests whether nearly all paths are distinct and contain the row's slug. Arguments: path, slug, rows, threshold.
SELECT count(DISTINCT slug) >= 5 AND count(DISTINCT path) >= %[4]g * count(*)
  AND count(*) FILTER (WHERE path <> slug AND strpos(path, slug) > 0) >= %[4]g * count(*)
FROM (SELECT %[1]s::text COLLATE "C" AS path, %[2]s::text COLLATE "C" AS slug FROM %[3]s) s
WHERE length(path) > 1 AND slug <> ''
