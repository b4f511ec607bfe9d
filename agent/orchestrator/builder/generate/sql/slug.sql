-- Tests whether nearly all paths are distinct and contain the row's slug.
SELECT count(DISTINCT slug) >= 5 AND count(DISTINCT path) >= {threshold} * count(*)
  AND count(*) FILTER (WHERE path <> slug AND strpos(path, slug) > 0) >= {threshold} * count(*)
FROM (SELECT {path}::text COLLATE "C" AS path, {slug}::text COLLATE "C" AS slug FROM {sample}) s
WHERE length(path) > 1 AND slug <> ''
