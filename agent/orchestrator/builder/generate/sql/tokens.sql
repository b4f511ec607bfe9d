-- Tests whether all texts have the same length and no common prefixes, like tokens, digests or random keys.
SELECT coalesce(count(*) > 1 AND min(length(v)) >= 12 AND min(length(v)) = max(length(v)) AND bool_and(v ~ '^[0-9A-Za-z_-]+$') AND NOT bool_and(v ~ '^[0-9]+$')
  AND count(DISTINCT left(v, 6)) > count(*) / 2, false)
FROM (SELECT {column}::text AS v FROM {sample}) s WHERE v <> ''
