-- Returns the first values of a column, if each is a word of at least 15 characters and most contain a digit.
SELECT {position}, array_agg(DISTINCT value)
FROM (SELECT t.{column}::text COLLATE "C" AS value FROM {sample} WHERE t.{column}::text <> '' LIMIT 20) s
HAVING bool_and(length(value) BETWEEN 15 AND 80 AND value !~ '[\s/@]') AND avg((value ~ '\d')::integer) > 0.5
