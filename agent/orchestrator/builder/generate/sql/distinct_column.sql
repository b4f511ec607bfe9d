-- Tests whether a column is distinct, and can be given a counter. That would damage documents, and dates or decimals
-- that are stored as text. Integers need room for it. The first rows rule out most columns, without the subquery.
SELECT CASE WHEN count(*) >= {least} AND count(DISTINCT v) = count(*)
   AND bool_and(CASE WHEN {is_integer} THEN v::numeric < {highest}
                     ELSE length(v) <= 128 AND v !~ '^\s*[[<\x7b]|^-?\d\d?\d?\d?[-/:]\d\d?[-/:]|^-?\d+\.[\d.]+$' END)
  THEN (SELECT count(DISTINCT {column}::text COLLATE "C") = count({column}) FROM {sample})
  ELSE false END
FROM (SELECT {column}::text COLLATE "C" AS v FROM {sample} WHERE {column} IS NOT NULL LIMIT 1000) s
